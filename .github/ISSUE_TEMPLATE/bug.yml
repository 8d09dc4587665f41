name: Bug report
description: Something fails, or does not do what the manual says.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: |
        Issues are public. Report a vulnerability privately, as SECURITY.md describes.
        If files are missing, keep the folder's `.mt-kept` directory: it may have their last copies.
  - type: textarea
    id: problem
    attributes:
      label: What happened?
      description: The steps, what you expected, and what happened instead.
    validations:
      required: true
  - type: textarea
    id: version
    attributes:
      label: Version
      description: The whole output of `mt --version`, on your computer and, if possible, on the server.
      render: text
    validations:
      required: true
  - type: input
    id: system
    attributes:
      label: System and package
      placeholder: Ubuntu 24.04, the .deb
    validations:
      required: true
  - type: textarea
    id: logs
    attributes:
      label: Diagnostics
      description: >-
        The output of `mt doctor`, and the log around the failure with any stack trace.
        Remove names and addresses that are private. Never post an invitation code, a link or a key.
      render: text
