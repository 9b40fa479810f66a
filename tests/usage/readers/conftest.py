"""A fixture that parses usage files from text."""

import json
import textwrap

import pytest

from qoslint.core.errors import ConfigError
from qoslint.usage.readers.loader import parse_usage


class UsageParser:
    """A parser that treats each input as a file named `u`."""

    def parse(self, text):
        text = textwrap.dedent(text) if isinstance(text, str) else json.dumps(text, indent=1)
        return parse_usage(text, "u")

    def rows(self, text):
        """Return each measurement as a tuple, without its field reference."""
        return [tuple(measurement[:7]) for measurement in self.parse(text).usages]

    def notices(self, text):
        file = self.parse(text)
        notices = map(file.build_notice, file.unused)
        return [f"{notice.line}: {notice.message}" for notice in notices]

    def error(self, text):
        with pytest.raises(ConfigError) as raised:
            self.parse(text)
        return str(raised.value)


@pytest.fixture
def usage():
    return UsageParser()
