"""Run qoslint's worker script for Helm once for each line of input; see `helm.py`.

The arguments are those of that script, after its own path.
"""

import contextlib
import io
import json
import os
import resource
import runpy
import sys

MAX_MEMORY_BYTES = 1 << 30

if sys.platform == "linux":  # macOS refuses such a limit.
    resource.setrlimit(resource.RLIMIT_DATA, (MAX_MEMORY_BYTES, MAX_MEMORY_BYTES))
run_worker = runpy.run_path(sys.argv.pop(1))["main"]
for line in sys.stdin:
    directory, requests = json.loads(line)
    os.chdir(directory)
    sys.stdin = io.TextIOWrapper(io.BytesIO(requests.encode()))
    with contextlib.redirect_stdout(io.StringIO()) as output:
        run_worker()
    print(json.dumps(output.getvalue()), flush=True)
