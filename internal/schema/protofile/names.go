package protofile

import "strings"

// MessageName returns the full name of the message that a record's message indexes identify. The
// first index selects a top-level message, and each later index selects a message nested in the
// previous one.
func (f *File) MessageName(indexes []int) (string, bool) {
	var names []string
	if f.Package != "" {
		names = append(names, f.Package)
	}
	messages := f.Messages
	for _, i := range indexes {
		if i < 0 || i >= len(messages) {
			return "", false
		}
		names = append(names, messages[i].Name)
		messages = messages[i].Messages
	}
	return strings.Join(names, "."), len(indexes) > 0
}

// MessageIndexes returns the message indexes of the named message.
func (f *File) MessageIndexes(fullName string) ([]int, bool) {
	name := fullName
	if f.Package != "" {
		var ok bool
		if name, ok = strings.CutPrefix(fullName, f.Package+"."); !ok {
			return nil, false
		}
	}
	var indexes []int
	messages := f.Messages
next:
	for part := range strings.SplitSeq(name, ".") {
		for i, m := range messages {
			if m.Name == part {
				indexes = append(indexes, i)
				messages = m.Messages
				continue next
			}
		}
		return nil, false
	}
	return indexes, true
}

// HasMapEntries reports whether the file has generated map entry messages. A compiler does not
// accept them in source text.
func (f *File) HasMapEntries() bool { return hasMapEntries(f.Messages) }

func hasMapEntries(messages []*Message) bool {
	for _, m := range messages {
		if m.IsMapEntry() || hasMapEntries(m.Messages) {
			return true
		}
	}
	return false
}
