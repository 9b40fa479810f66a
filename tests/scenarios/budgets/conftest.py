import pytest


@pytest.fixture(params=["quota", "nodes"])
def budget(request):
    return request.param
