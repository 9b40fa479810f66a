# .gitlab-ci.yml with one job for each cluster. A generated matrix needs a child pipeline.
clusters:
  image: {name: "ghcr.io/owner/qoslint:0.1.0", entrypoint: [""]}
  script:
    - qoslint clusters --names --fetch -o json > /tmp/clusters.json
    - |
      cat > qoslint-jobs.yml << END
      check:
        image: {name: "ghcr.io/owner/qoslint:0.1.0", entrypoint: [""]}
        parallel:
          matrix:
            - CLUSTER: $(tr -d '\n' < /tmp/clusters.json)
        script:
          - qoslint check --fetch --cluster "\$CLUSTER" -o text --output gitlab:code-quality.json
        artifacts:
          reports: {codequality: code-quality.json}
      END
  artifacts:
    paths: [qoslint-jobs.yml]

qoslint:
  needs: [clusters]
  trigger:
    include:
      - {artifact: qoslint-jobs.yml, job: clusters}
    strategy: depend
