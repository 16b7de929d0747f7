package inventory

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

// licenseFile is a license, a notice or a patent grant.
type licenseFile struct{ name, text string }

var (
	// mainLicense matches the path of the file that has a module's own license. A module with two
	// licenses names each file after its license.
	mainLicense = regexp.MustCompile(`(?i)^(licen[cs]e(-bsd|-mit)?|copying)(\.md|\.txt)?$`)
	// legalFile matches the paths of all files to distribute. Modules have further licenses for code that they have copied.
	legalFile = regexp.MustCompile(`(?i)(^|/)(([\w-]+[-_])?(licen[cs]es?|copying|copyright|notices?|patents)([-_][\w-]+)?(\.md|\.txt)?|licenses/[^/]+)$`)
)

// readLicenses reads the license files in dir, and optionally those in its subdirectories.
func (c *component) readLicenses(dir string, nested bool) error {
	files := os.DirFS(dir)
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && (!nested || path.Base(name) == "testdata"):
			return fs.SkipDir
		case entry.IsDir() || !legalFile.MatchString(name):
			return nil
		}
		text, err := fs.ReadFile(files, name)
		c.files = append(c.files, licenseFile{name, string(text)})
		if mainLicense.MatchString(name) {
			c.licenses = append(c.licenses, identify(string(text))...)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("read the license of %s %s in %s: %w", c.name, c.version, dir, err)
	}
	if len(c.licenses) == 0 {
		return fmt.Errorf("%s %s has no known license in %s: remove the module, or add its license to tools/dist/inventory", c.name, c.version, dir)
	}
	c.licenses = slices.Compact(slices.Sorted(slices.Values(c.licenses)))
	return nil
}

// identify returns the SPDX identifiers of the licenses in a text. It knows only licenses under which
// Moldau's binary may be distributed, so that any other license needs a review.
func identify(text string) (ids []string) {
	text = strings.ToLower(strings.Join(strings.Fields(strings.ReplaceAll(text, ",", "")), " "))
	bsd := "BSD-2-Clause"
	if strings.Contains(text, "endorse or promote") {
		bsd = "BSD-3-Clause"
	}
	for _, license := range []struct{ id, phrase string }{
		{"Apache-2.0", "apache license version 2.0"},
		{bsd, "redistribution and use in source and binary forms"},
		{"ISC", "distribute this software for any purpose with or without fee is hereby granted"},
		{"MIT", "permission is hereby granted free of charge"},
		{"MPL-2.0", "mozilla public license version 2.0"},
	} {
		if strings.Contains(text, license.phrase) {
			ids = append(ids, license.id)
		}
	}
	return ids
}

const preface = `Moldau is licensed under Apache-2.0. Its binary contains the following components, each of which has its own
license. "stdlib" is Go's standard library and runtime.

The source code of each Go module, including those under the Mozilla Public License, is available with
"go mod download MODULE@VERSION".
`

// licenses returns the license texts and notices of all components.
func (v *inventory) licenses() string {
	var text strings.Builder
	text.WriteString(preface)
	for _, c := range v.components {
		fmt.Fprintf(&text, "\n======== %s %s (%s) ========\n", c.name, c.version, strings.Join(c.licenses, ", "))
		for _, file := range c.files {
			fmt.Fprintf(&text, "\n-------- %s --------\n\n%s\n", file.name, strings.Trim(file.text, "\r\n"))
		}
	}
	return text.String()
}
