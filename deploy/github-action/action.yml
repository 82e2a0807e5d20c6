# The guide is docs/policies/ci.md.
name: Ringwall
description: Plans a pull request, applies a push or a manual run, or checks for drift on a schedule.
inputs:
  environment:
    description: The environment, as named by a file in targets/.
    required: true
  keys:
    description: An operator's folder of keys, as tar.gz in base64. Never pass it for a pull request.
  arguments:
    description: Further arguments of `ringwall plan` or `ringwall apply`. Quotes group words, and nothing is expanded.
  override:
    description: The reason to apply despite the guard or a failed connection test. Only a manual run may have one.
  public-snapshot:
    description: Set to true to upload the fleet snapshot in a public repository too, where everybody can download it.
runs:
  using: composite
  steps:
    - name: Check the event and the inputs
      shell: bash
      run: bash "$GITHUB_ACTION_PATH/check-inputs.sh"
      env:
        RINGWALL_ENVIRONMENT: ${{ inputs.environment }}
        HAS_KEYS: ${{ inputs.keys != '' }}
        OVERRIDE: ${{ inputs.override }}
        PUBLIC_SNAPSHOT: ${{ inputs['public-snapshot'] }}
        DEFAULT_BRANCH: ${{ github.event.repository.default_branch }}
    - uses: actions/setup-node@v6
      with:
        node-version: 26
        package-manager-cache: false
    # This comes before the checkout, which stores the job's token, and before the keys.
    - name: Install the CLI
      shell: bash
      run: bash "$GITHUB_ACTION_PATH/install.sh"
    # The CLI needs the whole history to refuse a stale checkout.
    - uses: actions/checkout@v6
      with:
        fetch-depth: 0
        persist-credentials: ${{ github.event_name == 'schedule' }}
    - name: Plan
      if: github.event_name == 'pull_request' || github.event_name == 'merge_group'
      shell: bash
      run: bash "$GITHUB_ACTION_PATH/plan.sh"
      env:
        RINGWALL_ENVIRONMENT: ${{ inputs.environment }}
        ARGUMENTS: ${{ inputs.arguments }}
        GH_TOKEN: ${{ github.token }}
        DEFAULT_BRANCH: ${{ github.event.repository.default_branch }}
        PULL_REQUEST: ${{ github.event.number }}
    - name: Apply
      if: github.event_name == 'push' || github.event_name == 'workflow_dispatch'
      shell: bash
      run: bash "$GITHUB_ACTION_PATH/apply.sh"
      env:
        RINGWALL_ENVIRONMENT: ${{ inputs.environment }}
        ARGUMENTS: ${{ inputs.arguments }}
        OVERRIDE: ${{ inputs.override }}
        PUBLIC_SNAPSHOT: ${{ inputs['public-snapshot'] }}
        GH_TOKEN: ${{ github.token }}
        KEYS: ${{ inputs.keys }}
    - name: Check for drift
      if: github.event_name == 'schedule'
      shell: bash
      run: bash "$GITHUB_ACTION_PATH/nightly.sh"
      env:
        RINGWALL_ENVIRONMENT: ${{ inputs.environment }}
        ARGUMENTS: ${{ inputs.arguments }}
        PUBLIC_SNAPSHOT: ${{ inputs['public-snapshot'] }}
        GH_TOKEN: ${{ github.token }}
        KEYS: ${{ inputs.keys }}
    - name: Remove the keys
      if: always()
      shell: bash
      run: rm -rf "$RUNNER_TEMP/ringwall/keys"
    # Plans need a current snapshot after a refused apply and during drift too.
    - if: always() && inputs.keys != ''
      uses: actions/upload-artifact@v6
      with:
        name: estate-${{ inputs.environment }}
        path: ${{ runner.temp }}/ringwall/estate.json
        if-no-files-found: ignore
        overwrite: true
    - name: Remove the snapshot
      if: always()
      shell: bash
      run: rm -rf "$RUNNER_TEMP/ringwall"
