version: 2
updates:
  - package-ecosystem: github-actions
    directories: ["/", "/docs/workflows"]
    schedule: {interval: weekly}
    cooldown: {default-days: 7} # gives time for a compromised release to be noticed
    groups:
      actions: {patterns: ["*"]}
  - package-ecosystem: pip
    directory: /
    schedule: {interval: weekly}
    cooldown: {default-days: 7}
    groups:
      python: {patterns: ["*"]}
    ignore:
      - dependency-name: twine # follows pypa/gh-action-pypi-publish
