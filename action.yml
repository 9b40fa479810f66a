name: qoslint
description: Check Kubernetes manifests for QoS class, admission, eviction and OOM problems.
branding: {icon: activity, color: blue}
inputs:
  paths:
    description: Files and directories to check, one per line, or on one line separated by spaces.
    default: "."
  config:
    description: Configuration file to use instead of .qoslint.yaml.
    default: ""
  baseline:
    description: Baseline file, as written by `qoslint check --write-baseline`.
    default: ""
  fail-on:
    description: The lowest severity that fails the job (error, warning, note or never).
    default: error
  since:
    description: >-
      Report only changes since this revision, using its configuration and baseline. `auto` is the base of a
      pull request or merge group, and checks everything for other events. `none` always checks everything.
    default: auto
  sarif:
    description: >-
      Upload findings to code scanning (true or false). Skipped for pull requests from forks. Set it to false
      in a repository without code scanning. There, the refused upload shows as an error, although the job can pass.
    default: "true"
  category:
    description: Distinguishes several runs for one commit. Each has its own code scanning upload and comment.
    default: qoslint
  annotations:
    description: >-
      Annotate lines (true, false or auto). `auto` annotates the findings that code scanning does not show
      in a pull request, which include those about the change itself and those on unchanged lines.
    default: auto
  summary:
    description: Write a job summary with the findings and the changed pods (true or false).
    default: "true"
  comment:
    description: >-
      Post the summary on the pull request, and keep that comment up to date (true or false). Needs the
      permission `pull-requests: write`. Skipped for pull requests from forks.
    default: "false"
  report:
    description: Upload the interactive HTML report as an artifact (true or false).
    default: "false"
  fetch:
    description: Download remote charts and bases, and Helm or Kustomize if they are missing (true or false).
    default: "true"
  cache:
    description: >-
      Keep downloads and rendered output in the GitHub Actions cache (true or false). A pull request can read
      that cache, and write to its own copy, so set it to false if pull requests come from strangers.
    default: "true"
  args:
    description: Additional arguments for `qoslint check`, one per line, or on one line separated by spaces.
    default: ""
  plugins:
    description: >-
      Plugins to install, as pip requirements, one per line, or on one line separated by spaces. A path in the
      checkout must start with `./`, and runs the code of the pull request.
    default: ""
  python:
    description: Python executable, version 3.11 or newer.
    default: python3
  working-directory:
    description: Directory that the paths are relative to.
    default: "."
outputs:
  findings:
    description: Number of reported findings.
    value: ${{ steps.check.outputs.findings }}
  errors:
    description: Number of reported errors.
    value: ${{ steps.check.outputs.errors }}
  sarif-file:
    description: Path of the SARIF file; empty if `sarif` is false or qoslint could not run.
    value: ${{ steps.check.outputs.sarif-file }}
  exit-code:
    description: 0 if clean, 1 for findings at or above fail-on, 2 if qoslint could not run.
    value: ${{ steps.check.outputs.exit-code }}
runs:
  using: composite
  steps:
    - name: Check the platform
      if: ${{ runner.os == 'Windows' }}
      shell: bash
      run: |
        echo "::error title=qoslint::qoslint does not run on Windows: use a runner with Linux or macOS, such as runs-on ubuntu-latest"
        exit 2

    - name: Install qoslint
      id: install
      shell: bash
      env: # Pass inputs as variables to prevent script injection.
        QOSLINT_ACTION: ${{ github.action_path }}
        QOSLINT_PYTHON: ${{ inputs.python }}
      run: |
        # -I prevents imports from the checkout.
        if ! "$QOSLINT_PYTHON" -I -c 'import sys; sys.exit(sys.version_info < (3, 11))'; then
          echo "::error title=qoslint::qoslint needs Python 3.11 or newer as $QOSLINT_PYTHON: run actions/setup-python first, or set the python input"
          exit 2
        fi
        scratch=$(mktemp -d "$RUNNER_TEMP/qoslint.XXXXXX")
        "$QOSLINT_PYTHON" -I -m venv --without-pip "$scratch/venv"
        # Installing another pip, and compiling modules that are never imported, would take longer than most checks.
        if ! python=$("$QOSLINT_PYTHON" -I -c 'import pip, sys; assert [*map(int, pip.__version__.split(".")[:2])] >= [22, 3]; print(sys.executable)' 2> /dev/null); then
          python=$scratch/venv/bin/python
          "$python" -I -m ensurepip > /dev/null
        fi
        install=("$python" -I -m pip --python "$scratch/venv" install --quiet --disable-pip-version-check --no-compile --no-deps)
        "${install[@]}" --require-hashes --requirement "$QOSLINT_ACTION/.github/action-requirements.txt"
        "${install[@]}" --no-build-isolation "$QOSLINT_ACTION"
        echo "scratch=$scratch" >> "$GITHUB_OUTPUT"
        echo "pip-python=$python" >> "$GITHUB_OUTPUT"

    - name: Install plugins # The check refuses pull_request_target, so run no plugin's code before it.
      if: ${{ inputs.plugins != '' && github.event_name != 'pull_request_target' }}
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        QOSLINT_SCRATCH: ${{ steps.install.outputs.scratch }}
        QOSLINT_PIP_PYTHON: ${{ steps.install.outputs.pip-python }}
        INPUT_PLUGINS: ${{ inputs.plugins }}
      run: |
        # A requirement on a line of its own may contain spaces.
        [[ $INPUT_PLUGINS != *$'\n'* ]] || IFS=$'\r\n'
        read -r -d '' -a requirements <<< "$INPUT_PLUGINS" || true
        for index in "${!requirements[@]}"; do
          [[ ${requirements[index]} != .* ]] || requirements[index]=$PWD/${requirements[index]}
        done
        # In the checkout, pip would prefer a directory that is named like a requirement, and run its code.
        cd "$(mktemp -d "$QOSLINT_SCRATCH/empty.XXXXXX")"
        pip=("$QOSLINT_PIP_PYTHON" -I -m pip --python "$QOSLINT_SCRATCH/venv" --disable-pip-version-check)
        # A plugin may add packages, but must not replace qoslint or a pinned one.
        "${pip[@]}" list --format=freeze --exclude pip --exclude setuptools > "$QOSLINT_SCRATCH/constraints.txt"
        "${pip[@]}" install --quiet --no-compile --constraint "$QOSLINT_SCRATCH/constraints.txt" -- "${requirements[@]}"

    - name: Restore the cache
      id: restore
      if: ${{ inputs.cache == 'true' }}
      uses: actions/cache/restore@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
      with:
        path: ${{ runner.temp }}/qoslint-cache
        key: qoslint-${{ runner.os }}-${{ runner.arch }}-${{ inputs.category }}-${{ github.sha }}
        restore-keys: qoslint-${{ runner.os }}-${{ runner.arch }}-${{ inputs.category }}-

    - name: Check
      id: check
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        QOSLINT_SCRATCH: ${{ steps.install.outputs.scratch }}
        QOSLINT_BASE: ${{ github.event.pull_request.base.sha || github.event.merge_group.base_sha }}
        QOSLINT_FROM_FORK: ${{ github.event.pull_request && github.event.pull_request.head.repo.full_name != github.event.pull_request.base.repo.full_name }}
        INPUT_PATHS: ${{ inputs.paths }}
        INPUT_CONFIG: ${{ inputs.config }}
        INPUT_BASELINE: ${{ inputs.baseline }}
        INPUT_FAIL_ON: ${{ inputs.fail-on }}
        INPUT_SINCE: ${{ inputs.since }}
        INPUT_SARIF: ${{ inputs.sarif }}
        INPUT_CATEGORY: ${{ inputs.category }}
        INPUT_ANNOTATIONS: ${{ inputs.annotations }}
        INPUT_SUMMARY: ${{ inputs.summary }}
        INPUT_COMMENT: ${{ inputs.comment }}
        INPUT_REPORT: ${{ inputs.report }}
        INPUT_FETCH: ${{ inputs.fetch }}
        INPUT_CACHE: ${{ inputs.cache }}
        INPUT_ARGS: ${{ inputs.args }}
      # The runner reads two streams in no fixed order, so stderr could bypass ::stop-commands::.
      run: '"$QOSLINT_SCRATCH/venv/bin/python" -I -m qoslint.cli.action 2>&1'

    - name: Save the cache # A separate step also saves it if findings fail the job.
      if: ${{ steps.check.outputs.save-cache == 'true' && steps.restore.outputs.cache-hit != 'true' }}
      uses: actions/cache/save@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
      with:
        path: ${{ runner.temp }}/qoslint-cache
        key: ${{ steps.restore.outputs.cache-primary-key }}

    - name: Upload to code scanning
      id: upload
      if: ${{ steps.check.outputs.upload == 'true' }}
      continue-on-error: true # Many private repositories have no code scanning.
      uses: github/codeql-action/upload-sarif@ff2f1c621b7f889edc0d3c761ac2e6a3f8cdb0dd # v4.37.7
      with:
        sarif_file: ${{ steps.check.outputs.sarif-file }}
        category: ${{ inputs.category }}

    - name: Annotate the findings # GitHub shows ten of a severity for the whole Action, so these leave room for the other steps.
      if: ${{ !cancelled() && steps.check.outputs.annotations != '' }}
      shell: bash
      env:
        FILE: ${{ steps.upload.outcome == 'failure' && steps.check.outputs.fallback-annotations || steps.check.outputs.annotations }}
      run: cat "$FILE"

    - name: Report a refused upload
      if: ${{ steps.upload.outcome == 'failure' }}
      shell: bash
      run: |
        echo "::warning title=qoslint::Code scanning did not accept the findings: enable it and grant 'security-events: write', or set 'sarif: false'"

    - name: Comment on the pull request # No other script gets the token, so no renderer can read it.
      if: ${{ !cancelled() && steps.check.outputs.comment-file != '' && github.event.pull_request }}
      continue-on-error: true
      shell: bash
      env:
        QOSLINT_SCRATCH: ${{ steps.install.outputs.scratch }}
        QOSLINT_TOKEN: ${{ github.token }}
        QOSLINT_PULL_REQUEST: ${{ github.event.pull_request.number || github.event.number }}
        QOSLINT_FROM_FORK: ${{ github.event.pull_request.head.repo.full_name != github.event.pull_request.base.repo.full_name }}
        QOSLINT_COMMENT_FILE: ${{ steps.check.outputs.comment-file }}
        QOSLINT_IS_NEWS: ${{ steps.check.outputs.is-news }}
        INPUT_CATEGORY: ${{ inputs.category }}
      run: '"$QOSLINT_SCRATCH/venv/bin/python" -I -m qoslint.cli.comment'

    - name: Upload the HTML report
      if: ${{ steps.check.outputs.report-file != '' }}
      uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
      with:
        name: ${{ inputs.category }}-report
        path: ${{ steps.check.outputs.report-file }}

    - name: Report the result
      if: ${{ !cancelled() }}
      shell: bash
      env:
        STATUS: ${{ steps.check.outputs.exit-code }}
        FAIL_ON: ${{ inputs.fail-on }}
      run: |
        if [[ $STATUS == 1 ]]; then
          echo "::error title=qoslint::Findings failed the job (fail-on: $FAIL_ON): see the job summary or the log"
        fi
        exit "${STATUS:-2}"
