// Package protofile represents a .proto file as a list of declarations in source order. It prints
// the file as Confluent Schema Registry does: without comments, in a fixed layout, and with the
// declarations grouped by kind. Schemas are compared and hashed by that text, so it must match byte
// for byte.
//
// This package does not resolve names or validate the file. Package schema links it.
package protofile

// File is a .proto file.
type File struct {
	Syntax        string // "proto2", "proto3", or "" if unspecified
	Edition       string
	Package       string
	Imports       []string
	PublicImports []string
	Options       []Option
	Messages      []*Message
	Enums         []*Enum
	Extends       []Extend
	Services      []Service
}

// Message is a message declaration.
type Message struct {
	Name       string
	Reserved   []Reserved
	Options    []Option
	Fields     []*Field
	Oneofs     []*Oneof
	Groups     []*Group
	Extensions []Extensions
	Extends    []Extend
	Messages   []*Message
	Enums      []*Enum
}

// Field is a field of a message, a oneof, a group or an extension.
type Field struct {
	Label   string // "optional", "required", "repeated" or ""
	Type    string // as it was written: "int32", "Address", ".shop.Address", "map<string, int32>"
	Name    string
	Number  int32
	Default *string
	JSON    *string // json_name
	Options []Option
}

// Oneof is a oneof declaration.
type Oneof struct {
	Name    string
	Options []Option
	Fields  []*Field
	Groups  []*Group
}

// Group is a proto2 group.
type Group struct {
	Label  string
	Name   string
	Number int32
	Fields []*Field
}

// Extend declares extensions of another message.
type Extend struct {
	Name   string
	Fields []*Field
}

// Enum is an enum declaration.
type Enum struct {
	Name     string
	Reserved []Reserved
	Options  []Option
	Values   []EnumValue
}

// EnumValue is a value of an enum.
type EnumValue struct {
	Name    string
	Number  int32
	Options []Option
}

// Reserved is a list of reserved field names or numbers.
type Reserved []Range

// Extensions declares the field numbers that are available for extensions.
type Extensions struct {
	Ranges  []Range
	Options []Option
}

// Range is either a name or the inclusive range of numbers from Start to End. Single reports that
// it was written as one number.
type Range struct {
	Name       string
	Start, End int32
	Single     bool
}

// Service is a service declaration.
type Service struct {
	Name    string
	Options []Option
	Methods []Method
}

// Method is a method of a service.
type Method struct {
	Name                          string
	Request, Response             string
	RequestStream, ResponseStream bool
	Options                       []Option
}

// Option is an option assignment. The name of a custom option is written in parentheses.
type Option struct {
	Name   string
	Custom bool
	Value  Value
}

// Kind is the type of an option value.
type Kind uint8

// The kinds of values.
const (
	String Kind = iota
	Word        // a boolean or an enum's value
	Number
	Map    // a message, {…}
	List   // […]
	Nested // the rest of a dotted name: a.b = 1 is a, with the nested option b
)

// Value is the value of an option.
type Value struct {
	Kind    Kind
	Text    string
	Entries []Entry
	Items   []Value
	Nested  *Option
}

// Entry is a field of a message literal in an option.
type Entry struct {
	Name  string // the name of an extension is in brackets
	Value Value
}

// IsMapEntry reports whether the message is the entry type that a compiler generates for a map
// field. Only files from descriptors have such messages.
func (m *Message) IsMapEntry() bool {
	for _, o := range m.Options {
		if o.Name == "map_entry" && o.Value.Text == "true" {
			return true
		}
	}
	return false
}

// field returns the named field of the message, including the fields of its oneofs.
func (m *Message) field(name string) *Field {
	for _, f := range m.Fields {
		if f.Name == name {
			return f
		}
	}
	for _, o := range m.Oneofs {
		for _, f := range o.Fields {
			if f.Name == name {
				return f
			}
		}
	}
	return nil
}
