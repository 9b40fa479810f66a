<?xml version="1.0" encoding="UTF-8"?>
<checkstyle version="4.3">
  <file name="deploy/api.yaml">
    <error line="8" column="11" severity="warning" message="The pod has no limits. This affects shop/Deployment/api and shop/Deployment/web." source="qoslint.QOS103" />
    <error line="8" column="11" severity="info" message="A second sentence about the same line." source="qoslint.QOS103" />
    <error line="11" column="15" severity="error" message="Kubernetes refuses shop/Deployment/api: container &quot;api&quot; requests 2Gi of memory. Found in clusters prod and staging. Related: LimitRange shop/defaults (limits[0]) allows at most 1Gi (ns/limits.yaml:4:13)." source="qoslint.QOS203" />
  </file>
  <file name="deploy/日本語 100%.yaml">
    <error line="1" column="5" severity="info" message="A \x1b[31mname\x1b[0m, a [link](https://example.com) and a \u202eturn\nin a message." source="qoslint.QOS901" />
  </file>
  <file name="evil\x1b[2J\x80/\u202egnp.yaml">
    <error line="2" column="304" severity="info" message="In a long line." source="qoslint.QOS901" />
  </file>
  <file name="gone.yaml">
    <error line="7" column="1" severity="info" message="A file that is gone." source="qoslint.QOS901" />
  </file>
</checkstyle>
