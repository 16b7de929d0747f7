// Package docs embeds the users' pages of the manual in the binary. It exists because a package can
// embed only the files below its own directory. Package internal/manual reads them.
package docs

import (
	"embed"
	"io/fs"
)

//go:embed README.md concepts.md differences-from-kafka.md go-packages.md guarantees.md install.md known-issues.md
//go:embed limits.md sizing.md testing-status.md tutorial.md upgrading.md how-to/*.md reference/*.md
var pages embed.FS

// Pages returns the Markdown files. Their names and contents change between releases.
func Pages() fs.FS { return pages }
