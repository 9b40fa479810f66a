"""The Action's comment, against a server that refuses `/user` as GitHub does for a workflow.

tests/delivery/test_act.py uses a real server.
"""

import json
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from qoslint.cli.comment import post_summary

TOKEN = "the-secret-token"
MARKER = "<!-- qoslint comment: qoslint -->"
WORKFLOW = {"login": "github-actions[bot]", "id": 41898282}


class Handler(BaseHTTPRequestHandler):
    """Serves one comment on each page."""

    def do_GET(self):
        if self.path == "/user":
            return self.answer(403, {})
        page = int(self.path.rpartition("=")[2])
        comments = self.server.comments
        link = '<http://elsewhere.invalid/>; rel="next"' if page < len(comments) else ""
        return self.answer(200, comments[page - 1 : page], link)

    def do_POST(self):
        assert self.path == "/repos/shop/deploy/issues/7/comments"
        comments = self.server.comments
        comments.append({"id": len(comments), "user": WORKFLOW, **self.read()})
        self.answer(201, {})

    def do_PATCH(self):
        number = self.path.removeprefix("/repos/shop/deploy/issues/comments/")
        self.server.comments[int(number)] |= self.read()
        self.answer(200, {})

    def read(self):
        return json.loads(self.rfile.read(int(self.headers["Content-Length"])))

    def answer(self, status, data, link=""):
        self.server.requests.append(self.headers["Authorization"])
        self.send_response(self.server.status or status)
        self.send_header("Link", link)
        self.send_header("Location", "/elsewhere")
        self.end_headers()
        self.wfile.write(json.dumps(data).encode())

    def log_message(self, *_):
        pass


@pytest.fixture
def server():
    with HTTPServer(("127.0.0.1", 0), Handler) as running:
        running.comments, running.requests, running.status = [], [], None
        threading.Thread(target=running.serve_forever, args=(0.01,), daemon=True).start()
        yield running
        running.shutdown()


@pytest.fixture
def post(server, tmp_path):
    def run(text, **changes):
        (tmp_path / "comment.md").write_text(text, "utf-8")
        variables = {
            "GITHUB_API_URL": f"http://127.0.0.1:{server.server_port}",
            "GITHUB_REPOSITORY": "shop/deploy",
            "INPUT_CATEGORY": "qoslint",
            "QOSLINT_COMMENT_FILE": str(tmp_path / "comment.md"),
            "QOSLINT_IS_NEWS": "true",
            "QOSLINT_PULL_REQUEST": "7",
            "QOSLINT_TOKEN": TOKEN,
        }
        return post_summary(variables | changes)

    return run


def list_first_lines(server):
    return [comment["body"].split("\n")[0] for comment in server.comments]


def test_each_category_keeps_one_comment_and_others_keep_theirs(server, post):
    stranger = {"login": "gitea-actions", "id": 5}
    server.comments += [
        {"id": 0, "user": stranger, "body": f"forged\n{MARKER}"},
        {"id": 1, "user": WORKFLOW, "body": f"quoted\n> {MARKER}"},
    ]
    assert post("first") == post("prod", INPUT_CATEGORY="prod -->") == post("second") == ""
    assert list_first_lines(server) == ["forged", "quoted", "second", "prod"]
    assert set(server.requests) == {f"Bearer {TOKEN}"}


def test_no_news_only_replaces_an_earlier_comment(server, post):
    post("clean", QOSLINT_IS_NEWS="false")
    assert server.comments == []
    post("broken")
    post("clean", QOSLINT_IS_NEWS="false")
    assert list_first_lines(server) == ["clean"]


def test_a_fork_sends_no_request(server, post):
    assert "fork" in post("text", QOSLINT_FROM_FORK="true")
    assert server.requests == []


@pytest.mark.parametrize(("status", "reason"), [(403, "pull-requests: write"), (307, "307")])
def test_a_refusal_or_redirect_gives_a_notice(server, post, status, reason):
    server.status = status
    assert reason in post("text")
    assert len(server.requests) == 1


def test_an_invalid_token_is_not_printed(post):
    notice = post("text", QOSLINT_TOKEN=f"{TOKEN}\n")
    assert "not posted" in notice
    assert TOKEN not in notice
