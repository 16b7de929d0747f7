// Package table defines every extension that Moldau adds to Kafka's protocol and records.
//
// `go generate` builds the constants of package extension and docs/reference/protocol-extensions.md
// from the table. The tests of this package reject duplicates and collisions with Kafka, and
// lint.Extensions rejects code that uses a tag without a row. The binary does not link this package.
package table

//go:generate go test -run TestGeneratedFilesAreCurrent . -write-docs

// TagMin is the lowest number of a private tag or API key. Kafka counts its own from 0.
const TagMin = 10_000

// Kind is the kind of an extension. Each kind has a section on the reference page.
type Kind int

// The kinds of extensions.
const (
	Request      Kind = iota + 1 // an API key, or another protocol on a listener
	MessageTag                   // a tagged field of a request or response
	Operation                    // an operation that a tagged field carries
	ResourceType                 // a type of config resource
	RecordTag                    // a tagged field of a metadata or coordinator record
	Entry                        // the key, or key prefix, of a metadata entry
	Reserved                     // a special value of one of Kafka's fields
)

// Row defines one extension.
type Row struct {
	// Name is the name of the constant in package extension.
	Name string
	Kind Kind
	// Text is the value of the constant. If it is empty, Number is the value.
	Number int64
	Text   string
	// Messages lists where the extension appears. For a tag, each is a message or record, followed
	// by the fields that lead to the tagged struct, with the names of package kmsg. For an
	// operation, it is the Name of the tag that carries the operation.
	Messages []string
	// Purpose completes a sentence that starts with Name.
	Purpose    string
	Encoding   string
	Permission string
	// Since is the first version of Moldau that has the extension.
	Since string
}

// IsTag reports whether the row defines a tagged field.
func (r *Row) IsTag() bool { return r.Kind == MessageTag || r.Kind == RecordTag }

// Find returns the row with a name, or nil.
func Find(name string) *Row {
	all := Rows()
	for i := range all {
		if all[i].Name == name {
			return &all[i]
		}
	}
	return nil
}
