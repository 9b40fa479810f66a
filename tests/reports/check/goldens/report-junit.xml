<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="qoslint" tests="7" failures="6" errors="1">
  <testsuite name="deploy/api.yaml" tests="3" failures="3" errors="0">
    <testcase name="QOS103" classname="deploy/api.yaml">
      <failure message="The pod has no limits. This affects shop/Deployment/api and shop/Deployment/web." type="warning">deploy/api.yaml:8:11: warning: QOS103 The pod has no limits. This affects shop/Deployment/api and shop/Deployment/web.
Do what best-effort asks for.</failure>
    </testcase>
    <testcase name="QOS103" classname="deploy/api.yaml">
      <failure message="A second sentence about the same line." type="note">deploy/api.yaml:8:11: note: QOS103 A second sentence about the same line.
Do what best-effort asks for.</failure>
    </testcase>
    <testcase name="QOS203" classname="deploy/api.yaml">
      <failure message="Kubernetes refuses shop/Deployment/api: container &quot;api&quot; requests 2Gi of memory. Found in clusters prod and staging." type="error">deploy/api.yaml:11:15: error: QOS203 Kubernetes refuses shop/Deployment/api: container "api" requests 2Gi of memory. Found in clusters prod and staging.
Do what above-maximum asks for.</failure>
    </testcase>
  </testsuite>
  <testsuite name="deploy/日本語 100%.yaml" tests="1" failures="1" errors="0">
    <testcase name="QOS901" classname="deploy/日本語 100%.yaml">
      <failure message="A \x1b[31mname\x1b[0m, a [link](https://example.com) and a \u202eturn\nin a message." type="note">deploy/日本語 100%.yaml:1:5: note: QOS901 A \x1b[31mname\x1b[0m, a [link](https://example.com) and a \u202eturn\nin a message.
Do what not-parsed asks for.</failure>
    </testcase>
  </testsuite>
  <testsuite name="evil\x1b[2J\x80/\u202egnp.yaml" tests="1" failures="1" errors="0">
    <testcase name="QOS901" classname="evil\x1b[2J\x80/\u202egnp.yaml">
      <failure message="In a long line." type="note">evil\x1b[2J\x80/\u202egnp.yaml:2:304: note: QOS901 In a long line.
Do what not-parsed asks for.</failure>
    </testcase>
  </testsuite>
  <testsuite name="gone.yaml" tests="1" failures="1" errors="0">
    <testcase name="QOS901" classname="gone.yaml">
      <failure message="A file that is gone." type="note">gone.yaml:7:1: note: QOS901 A file that is gone.
Do what not-parsed asks for.</failure>
    </testcase>
  </testsuite>
  <testsuite name="qoslint" tests="1" failures="0" errors="1">
    <testcase name="check failed" classname="qoslint">
      <error message="QOS999 raised ValueError at shop/Deployment/api\x07" type="error" />
    </testcase>
  </testsuite>
</testsuites>
