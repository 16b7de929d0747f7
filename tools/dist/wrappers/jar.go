package wrappers

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/moldau/moldau/tools/dist/layout"
)

const manifest = "Manifest-Version: 1.0\r\nAutomatic-Module-Name: io.github.moldau.junit\r\n\r\n"

// pom is the POM that `mvn install:install-file` takes from the jar. The user's project provides JUnit.
const pom = `<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>io.github.moldau</groupId>
  <artifactId>moldau-junit</artifactId>
  <version>%s</version>
  <description>` + summary + `</description>
  <url>` + homepage + `</url>
  <licenses>
    <license>
      <name>` + license + `</name>
    </license>
  </licenses>
</project>
`

// compileJava returns the classes of the JUnit extension, and their sources for IDEs.
func (r Release) compileJava() ([]layout.Entry, error) {
	output, err := os.MkdirTemp("", "moldau-junit")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(output)
	project := filepath.Join(r.Root, sources, "java")
	maven := exec.Command("mvn", "-q", "-B", "--ignore-transitive-repositories",
		"-f", project, "-Doutput="+output, "compile")
	log, err := maven.CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("compile the JUnit extension, which needs Maven 3.10 and Java 25: %w\n%s", err, log)
	}
	entries, err := tree(filepath.Join(project, "src/main/java"), "", ".java")
	if err != nil {
		return nil, err
	}
	classes, err := tree(filepath.Join(output, "classes"), "", ".class")
	if err != nil {
		return nil, err
	}
	for _, class := range classes {
		content, err := class.Content()
		if err != nil {
			return nil, err
		}
		entries = append(entries, layout.Entry{Name: class.Name, Mode: class.Mode, Text: string(content)})
	}
	return entries, nil
}

// jar writes the JUnit extension with the binary for one platform. The jars of several platforms can share a
// class path. The binary is not compressed, because each JVM extracts it before its first test.
func (r Release) jar(b Binary, p platform, classes []layout.Entry) error {
	binary := "io/github/moldau/junit/" + p.classifier + "/moldau"
	entries := slices.Concat([]layout.Entry{
		{Name: "META-INF/MANIFEST.MF", Mode: 0o644, Text: manifest},
		{Name: "META-INF/maven/io.github.moldau/moldau-junit/pom.xml", Mode: 0o644, Text: fmt.Sprintf(pom, r.Version)},
		r.license("META-INF"),
		{Name: binary, Mode: 0o755, From: b.Path},
	}, b.Documents.Entries("META-INF"), classes)
	return r.create("moldau-junit-"+r.Version+"-"+p.classifier+".jar", func(w io.Writer) error {
		return layout.WriteZip(w, r.Date, entries, binary)
	})
}
