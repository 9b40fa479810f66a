"""Config and manifests shared by the QOS007 scenarios."""

from tests.scenarios.suppression_helpers import make_deployment

RULES = "rules: {select: [QOS007, QOS701, QOS903]}\n"
RULES_PREFIX = "rules:\n  select: [QOS007, QOS701, QOS903]\n"
WEB_FINDING = "QOS701 on Deployment shop/web"


def make_exceptions_config(*exceptions):
    return f"{RULES_PREFIX}  exceptions:\n" + "".join(
        f"    - {{{entry}}}\n" for entry in exceptions
    )


def make_exception(obj="shop/Deployment/web", rule="QOS701", extra=""):
    return f"rule: {rule}, object: '{obj}', reason: the load test{extra}"


def make_annotated_deployment(value="QOS701 the load test", name="qoslint.dev/ignore", text=None):
    return (text or make_deployment()).replace(
        "metadata:\n", f"metadata:\n  annotations:\n    {name}: {value}\n", 1
    )
