package config

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// UseMisread makes the node keep using directories whose names version 0.1.0 decoded
// incorrectly. That release replaced the non-ASCII letters of a Latin-1 file with U+FFFD, so
// log.dirs=größe created the directory gr�e. The file has been converted to UTF-8 since. holds
// reports whether a directory is non-empty. The caller logs the warnings.
func (b *Broker) UseMisread(holds func(dir string) bool) (warnings []string) {
	found := map[string]string{}
	find := func(dir string) string {
		if now, ok := found[dir]; ok {
			return now
		}
		old := misread(dir)
		found[dir] = dir
		switch {
		case old == dir || !holds(old):
		case holds(dir):
			warnings = append(warnings, fmt.Sprintf("%q and %q both contain data because an earlier version decoded the name incorrectly: the first is used and the second is ignored", dir, old))
		default:
			found[dir] = old
			warnings = append(warnings, fmt.Sprintf("the data of %q is stored in %q because an earlier version decoded the name incorrectly: to fix this, stop the node and rename the directory", dir, old))
		}
		return found[dir]
	}
	for i, dir := range b.LogDirs {
		b.LogDirs[i] = find(dir)
	}
	b.MetadataDir = find(b.MetadataDir)
	return warnings
}

// misread returns a Latin-1 name as version 0.1.0 decoded it.
func misread(name string) string {
	var inLatin1 strings.Builder
	for _, r := range name {
		if r <= 0xff {
			inLatin1.WriteByte(byte(r))
		} else {
			inLatin1.WriteRune(r)
		}
	}
	return strings.ToValidUTF8(inLatin1.String(), string(utf8.RuneError))
}
