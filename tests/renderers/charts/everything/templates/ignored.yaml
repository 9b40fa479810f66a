kind: {{ fail "ignored" }}
