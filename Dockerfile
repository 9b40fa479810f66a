# Build the wheel first: python -m build --wheel && docker build --tag qoslint .
ARG BASE=docker.io/library/debian:trixie-slim

FROM $BASE AS system
RUN apt-get update \
    && apt-get install --yes --no-install-recommends ca-certificates git python3 \
    && rm -rf /var/lib/apt/lists/*

FROM system AS build
RUN apt-get update && apt-get install --yes --no-install-recommends python3-venv
COPY .github/action-requirements.txt .ci/conda_install.py dist/*.whl /build/
ENV PATH=/opt/qoslint/bin:$PATH
RUN python3 -m venv /opt/qoslint \
    && pip install --no-deps --require-hashes --requirement /build/action-requirements.txt \
    && pip install --no-deps /build/*.whl
# These are the packages from conda-forge that `qoslint fetch` installs.
RUN python /build/conda_install.py /build/renderers $(python -c \
    'from qoslint.remote.packages import HELM, KUSTOMIZE; print(*(f"{p.name}=={p.version}" for p in (HELM, KUSTOMIZE)))')

FROM system
COPY --from=build /opt/qoslint /opt/qoslint
COPY --from=build /build/renderers/bin/helm /build/renderers/bin/kustomize /usr/local/bin/
# A mounted checkout belongs to another user, and Git would refuse to read it.
RUN ln -s /opt/qoslint/bin/qoslint /usr/local/bin/ \
    && git config --system safe.directory '*' \
    && useradd --create-home --uid 10001 qoslint
USER 10001
WORKDIR /src
ENTRYPOINT ["qoslint"]
