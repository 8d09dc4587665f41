version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    # A compromised release is usually withdrawn within days. Security updates do not wait.
    cooldown:
      default-days: 7
    groups:
      # Its script and its addons must have the same version.
      koffi:
        patterns: [koffi, "@koromix/*"]
      minor:
        update-types: [minor, patch]
    ignore:
      # npm run check:node watches it, for every target.
      - dependency-name: node
      - dependency-name: "@types/node"
        update-types: ["version-update:semver-major"]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]
