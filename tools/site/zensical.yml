# stage.py appends the navigation. There is no repo_url, because the theme would then query GitHub's API.
site_name: Moldau
site_description: The manual of Moldau
docs_dir: pages
site_dir: html
extra_css: [site.css]
theme:
  font: false # the default fonts come from another host
  features: [content.code.copy, navigation.footer, navigation.indexes, navigation.prune, navigation.tabs, search.highlight]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}
markdown_extensions:
  - attr_list
  - toc: {permalink: true}
