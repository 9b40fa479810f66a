# Every week, refresh the snapshots, right-size the workloads and open a pull request.
name: right-sizing
on:
  schedule:
    - cron: "17 5 * * 1"
  workflow_dispatch:
permissions: {}
concurrency:
  group: ${{ github.workflow }}
  cancel-in-progress: true
jobs:
  refresh:
    name: refresh
    runs-on: ubuntu-latest # must reach the API server and Prometheus
    environment: snapshot
    permissions:
      contents: write # to push the branch
      pull-requests: write # to open the pull request
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: pipx install git+https://github.com/OWNER/qoslint@v0.1.0
      - name: Take the snapshots
        shell: bash
        env:
          # One line per cluster: its name in `qoslint clusters --names` and in the kubeconfig, the
          # URL of its Prometheus, and a selector if that holds other clusters too.
          CLUSTERS: |-
            prod https://prometheus.example cluster="prod"
            staging https://prometheus.staging.example
          KUBECONFIG_CONTENT: ${{ secrets.KUBECONFIG }}
          QOSLINT_PROMETHEUS_TOKEN: ${{ secrets.PROMETHEUS_TOKEN }}
        run: |
          export KUBECONFIG="$RUNNER_TEMP/kubeconfig"
          trap 'rm "$KUBECONFIG"' EXIT
          printf '%s' "$KUBECONFIG_CONTENT" > "$KUBECONFIG"
          while read -r name url selector; do
            qoslint snapshot --cluster "$name" --kube-context "$name" \
              --prometheus "$url" --prometheus-selector "$selector" < /dev/null
          done <<< "$CLUSTERS"
      - name: Right-size
        shell: bash
        run: |
          # Add --downsize to lower requests too. The indentation makes the summary a code block.
          exec 3>&1 # The remaining findings go only to the log.
          qoslint check --fetch --fix --unsafe-fixes --fail-on never 2>&1 >&3 |
            sed 's/^/    /' | tee "$RUNNER_TEMP/summary"
      - name: Open or update the pull request
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          git switch -c right-sizing
          git add --all
          git diff --cached --quiet && exit 0
          git -c user.name=qoslint -c user.email=qoslint@users.noreply.github.com \
            commit -m "Right-size workloads"
          gh auth setup-git
          git push --force origin right-sizing
          body=$(head -c 60000 "$RUNNER_TEMP/summary")
          if [ "$(wc -c < "$RUNNER_TEMP/summary")" -gt 60000 ]; then
            body+=$'\n\nThe rest of the summary is in the log of the workflow.'
          fi
          if [ -n "$(gh pr list --head right-sizing)" ]; then
            gh pr edit right-sizing --body "$body"
          else
            gh pr create --head right-sizing --title "Right-size workloads" --body "$body"
          fi
