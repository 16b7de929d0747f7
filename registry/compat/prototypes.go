package compat

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/schema/protofile"
	"github.com/moldau/moldau/serde/schema"
)

// protoTypes holds the types that a schema can refer to: its own and those of its imports.
type protoTypes map[string]*protoType

// protoType is a message or an enum. message is nil for an enum.
type protoType struct {
	local   string // the name within its package
	space   string // the package
	message *protofile.Message
	file    int // 0 for the schema's own types; equal in two schemas that import the same text
}

// typesOf returns the types of a schema. It numbers the texts of imports in files.
func typesOf(s *schema.ProtobufSchema, files map[string]int) protoTypes {
	types := make(protoTypes)
	// A schema with invalid dependencies could not have been registered.
	dependencies, _ := s.Dependencies()
	for _, f := range append(dependencies, s.File) {
		file := 0
		if f != s.File {
			text := f.String()
			if files[text] == 0 {
				files[text] = len(files) + 1
			}
			file = files[text]
		}
		types.add(f.Package, "", file, f.Messages, f.Enums)
	}
	return types
}

func (t protoTypes) add(space, within string, file int, messages []*protofile.Message, enums []*protofile.Enum) {
	put := func(name string, m *protofile.Message) string {
		local := strings.TrimPrefix(within+"."+name, ".")
		t[strings.TrimPrefix(space+"."+local, ".")] = &protoType{local: local, space: space, message: m, file: file}
		return local
	}
	for _, e := range enums {
		put(e.Name, nil)
	}
	for _, m := range messages {
		t.add(space, put(m.Name, m), file, m.Messages, m.Enums)
	}
}

// find resolves a name by the Protobuf scoping rules, from the innermost scope outwards.
func (t protoTypes) find(space string, within []string, name string) *protoType {
	if absolute, ok := strings.CutPrefix(name, "."); ok {
		return t[absolute]
	}
	scope := within
	if space != "" {
		scope = append(strings.Split(space, "."), within...)
	}
	for n := len(scope); n >= 0; n-- {
		if found := t[strings.Join(append(slices.Clip(scope[:n]), name), ".")]; found != nil {
			return found
		}
	}
	return nil
}

// protoKind is the wire representation of a type. Types of the same kind are interchangeable.
type protoKind uint8

const (
	messageKind protoKind = iota
	mapKind
	varintKind
	zigzagKind
	bytesKind
	fixed32Kind
	fixed64Kind
	floatKind
	doubleKind
)

var scalarKinds = map[string]protoKind{
	"int32": varintKind, "int64": varintKind, "uint32": varintKind, "uint64": varintKind, "bool": varintKind,
	"sint32": zigzagKind, "sint64": zigzagKind,
	"string": bytesKind, "bytes": bytesKind,
	"fixed32": fixed32Kind, "sfixed32": fixed32Kind,
	"fixed64": fixed64Kind, "sfixed64": fixed64Kind,
	"float": floatKind, "double": doubleKind,
}

func (k protoKind) scalar() bool { return k > mapKind }
