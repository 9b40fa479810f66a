# .gitlab-ci.yml with one job for each cluster. A generated matrix needs a child pipeline.
clusters:
  image: python:3.13
  before_script:
    - pip install git+https://github.com/OWNER/qoslint@v0.1.0
    - apt-get update && apt-get install -y jq
  script:
    - mkdir -p /tmp/qoslint .qoslint-renders
    - qoslint clusters --names --fetch --cache-dir /tmp/qoslint -o json > /tmp/clusters.json
    - find /tmp/qoslint -maxdepth 1 -name '*.json' -exec cp -t .qoslint-renders {} +
    - |
      cat > qoslint-jobs.yml << END
      .qoslint:
        image: python:3.13
        variables: {QOSLINT_CACHE_DIR: /tmp/qoslint}
        before_script:
          - pip install git+https://github.com/OWNER/qoslint@v0.1.0
          - mkdir -p /tmp/qoslint .qoslint-renders
          - find .qoslint-renders -type f -exec install -t /tmp/qoslint {} +
          - find .qoslint-renders -mindepth 1 -delete
        artifacts:
          reports: {codequality: code-quality.json}
      check:
        extends: .qoslint
        needs: [{pipeline: "$CI_PIPELINE_ID", job: clusters}]
        parallel:
          matrix:
            - CLUSTER: $(jq -c . /tmp/clusters.json)
        script:
          - qoslint check --fetch --cluster "\$CLUSTER" -o text --output gitlab:code-quality.json
        after_script:
          - find /tmp/qoslint -maxdepth 1 -name '*.json' -exec cp -t .qoslint-renders {} +
        artifacts: {paths: [.qoslint-renders], when: always}
      not-deployed:
        extends: .qoslint
        stage: .post # Runs last, with the artifacts of the other jobs.
        when: always
        script:
          - qoslint check --fetch --cluster not-deployed -o text --output gitlab:code-quality.json
      END
  artifacts:
    paths: [qoslint-jobs.yml, .qoslint-renders]

qoslint:
  needs: [clusters]
  trigger:
    include:
      - {artifact: qoslint-jobs.yml, job: clusters}
    strategy: depend
