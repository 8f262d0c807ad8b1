include: ../../../analysis_options.yaml

# The package exports nothing from this folder.
linter:
  rules:
    public_member_api_docs: false
