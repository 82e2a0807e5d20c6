# The guide is docs/policies/ci.md.
name: Ringwall
description: Plans a pull request, applies a push, or checks for drift on a schedule.
inputs:
  environment:
    description: The environment, as named by a file in targets/.
    required: true
  keys:
    description: An operator's folder of keys, as tar.gz in base64. Never pass it for a pull request.
  arguments:
    description: Further arguments of `ringwall plan` or `ringwall apply`. Quotes group words, and nothing is expanded.
runs:
  using: composite
  steps:
    - name: Check the event and the inputs
      shell: bash
      run: bash "$GITHUB_ACTION_PATH/check-inputs.sh"
      env:
        RINGWALL_ENVIRONMENT: ${{ inputs.environment }}
        HAS_KEYS: ${{ inputs.keys != '' }}
    # This comes before the checkout, which stores the job's token, and before the keys.
    - name: Install the CLI
      shell: bash
      run: bash "$GITHUB_ACTION_PATH/install.sh"
    # The CLI needs the whole history to refuse a stale checkout.
    - uses: actions/checkout@v4
      with:
        fetch-depth: 0
        persist-credentials: ${{ github.event_name == 'schedule' }}
    - name: Plan
      if: github.event_name == 'pull_request'
      shell: bash
      run: bash "$GITHUB_ACTION_PATH/plan.sh"
      env:
        RINGWALL_ENVIRONMENT: ${{ inputs.environment }}
        ARGUMENTS: ${{ inputs.arguments }}
        GH_TOKEN: ${{ github.token }}
        DEFAULT_BRANCH: ${{ github.event.repository.default_branch }}
        PULL_REQUEST: ${{ github.event.number }}
    - name: Apply
      if: github.event_name == 'push'
      shell: bash
      run: bash "$GITHUB_ACTION_PATH/apply.sh"
      env:
        RINGWALL_ENVIRONMENT: ${{ inputs.environment }}
        ARGUMENTS: ${{ inputs.arguments }}
        KEYS: ${{ inputs.keys }}
    - name: Check for drift
      if: github.event_name == 'schedule'
      shell: bash
      run: bash "$GITHUB_ACTION_PATH/nightly.sh"
      env:
        RINGWALL_ENVIRONMENT: ${{ inputs.environment }}
        ARGUMENTS: ${{ inputs.arguments }}
        GH_TOKEN: ${{ github.token }}
        KEYS: ${{ inputs.keys }}
    - name: Remove the keys
      if: always()
      shell: bash
      run: rm -rf "$RUNNER_TEMP/ringwall/keys"
    # Plans need a current snapshot after a refused apply and during drift too.
    - if: always() && github.event_name != 'pull_request'
      uses: actions/upload-artifact@v4
      with:
        name: estate-${{ inputs.environment }}
        path: ${{ runner.temp }}/ringwall/estate.json
        if-no-files-found: ignore
        overwrite: true
    - name: Remove the snapshot
      if: always()
      shell: bash
      run: rm -rf "$RUNNER_TEMP/ringwall"
