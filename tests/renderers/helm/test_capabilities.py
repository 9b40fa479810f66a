"""The built-in APIs that charts see, compared with the releases of kubernetes/client-go."""

import pytest

from qoslint.renderers.helm.capabilities import list_builtin_apis


@pytest.mark.parametrize(
    ("api", "minor"),
    [
        ("networking.k8s.io/v1/ServiceCIDR", 33),
        ("resource.k8s.io/v1", 34),
        ("admissionregistration.k8s.io/v1/MutatingAdmissionPolicy", 36),
        ("certificates.k8s.io/v1/ClusterTrustBundle", 37),
    ],
)
def test_api_appears_in_its_first_release(api, minor):
    assert api in list_builtin_apis(f"1.{minor}")
    assert api not in list_builtin_apis(f"1.{minor - 1}.9")
