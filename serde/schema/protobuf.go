package schema

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/bufbuild/protocompile/ast"
	"github.com/moldau/moldau/internal/schema/protofile"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// ProtobufSchema is a Protobuf schema: a .proto file.
type ProtobufSchema struct {
	File       *protofile.File
	text       string
	references []Source
	link       func() (protoreflect.FileDescriptor, error)
}

// Type returns Protobuf.
func (s *ProtobufSchema) Type() Type { return Protobuf }

func (s *ProtobufSchema) String() string { return s.text }

// Name returns the full name of the first message, or else of the first enum.
func (s *ProtobufSchema) Name() string {
	if name, ok := s.File.MessageName([]int{0}); ok {
		return name
	}
	if len(s.File.Enums) == 0 {
		return ""
	}
	return strings.TrimPrefix(s.File.Package+"."+s.File.Enums[0].Name, ".")
}

// HasField reports whether a top-level message has the named field outside of a oneof.
func (s *ProtobufSchema) HasField(name string) bool {
	return slices.ContainsFunc(s.File.Messages, func(m *protofile.Message) bool {
		return slices.ContainsFunc(m.Fields, func(f *protofile.Field) bool { return f.Name == name })
	})
}

// Format implements Schema. It supports the formats "serialized" and "ignore_extensions".
func (s *ProtobufSchema) Format(name string) string {
	switch strings.ToLower(name) {
	case "ignore_extensions":
		return s.File.WithoutExtensions()
	case "serialized":
		d, err := s.link()
		if err != nil {
			return s.text
		}
		description := protodesc.ToFileDescriptorProto(d)
		s.File.KeepJSONNames(description)
		b, err := proto.MarshalOptions{Deterministic: true}.Marshal(description)
		if err != nil {
			return s.text
		}
		return base64.StdEncoding.EncodeToString(b)
	}
	return s.text
}

// Descriptor returns the linked file descriptor, which is used to encode and decode messages.
func (s *ProtobufSchema) Descriptor() (protoreflect.FileDescriptor, error) { return s.link() }

// Dependencies returns the direct and transitive imports of the file that are either references or
// standard files.
func (s *ProtobufSchema) Dependencies() ([]*protofile.File, error) {
	var files []*protofile.File
	seen := make(map[string]bool)
	var visit func(f *protofile.File) error
	visit = func(f *protofile.File) error {
		for _, name := range slices.Concat(f.Imports, f.PublicImports) {
			if seen[name] {
				continue
			}
			seen[name] = true
			dependency, err := s.dependency(name)
			if err != nil {
				return err
			}
			if dependency == nil {
				continue // reported later as an unresolved name
			}
			if err := visit(dependency); err != nil {
				return err
			}
			files = append(files, dependency)
		}
		return nil
	}
	return files, visit(s.File)
}

func (s *ProtobufSchema) dependency(name string) (*protofile.File, error) {
	for _, r := range s.references {
		if r.Name == name {
			f, _, err := readProtobuf(name, r.Text)
			return f, err
		}
	}
	return standardFile(name)
}

// Normalize fully qualifies names, and sorts the declarations whose order is insignificant.
func (s *ProtobufSchema) Normalize() (Schema, error) {
	dependencies, err := s.Dependencies()
	if err != nil {
		return nil, err
	}
	text, missing := s.File.Normalize(dependencies)
	if missing != "" {
		return nil, &Error{Reason: "Could not resolve type: " + missing}
	}
	normal, err := parseProtobuf(text, s.references, false)
	if err != nil {
		return nil, err
	}
	normal.(*ProtobufSchema).text = text // its options are sorted, unlike those of String
	return normal, nil
}

func parseProtobuf(text string, references []Source, strict bool) (Schema, error) {
	file, node, err := readProtobuf(mainFile, text)
	if err != nil {
		return nil, err
	}
	s := &ProtobufSchema{File: file, text: file.String(), references: references}
	s.link = sync.OnceValues(func() (protoreflect.FileDescriptor, error) { return linkProtobuf(s, node) })
	if strict {
		if _, err := s.link(); err != nil {
			return nil, err
		}
		s.link = sync.OnceValues(func() (protoreflect.FileDescriptor, error) { return linkProtobuf(s, nil) })
	}
	return s, nil
}

// mainFile is the file name under which a schema is compiled together with its imports.
const mainFile = "default"

// readProtobuf parses a file from source text, or from a base64-encoded descriptor, which Python
// clients send. A descriptor has no syntax tree.
func readProtobuf(name, text string) (*protofile.File, *ast.FileNode, error) {
	if compact := strings.TrimSpace(text); compact != "" && !strings.ContainsAny(compact, " ;{\"") {
		if b, err := base64.StdEncoding.DecodeString(compact); err == nil {
			d := &descriptorpb.FileDescriptorProto{}
			if err := proto.Unmarshal(b, d); err != nil {
				return nil, nil, &Error{Reason: fmt.Sprintf("Could not parse Protobuf - invalid file descriptor: %v", err)}
			}
			return protofile.FromDescriptor(d), nil, nil
		}
	}
	file, node, err := protofile.Parse(name, text)
	return file, node, protobufError(err)
}

func protobufError(err error) error {
	if err == nil {
		return nil
	}
	if placed, ok := err.(*protofile.Error); ok {
		return &Error{Reason: "Could not parse Protobuf - " + placed.Reason, Line: placed.Line, Column: placed.Column}
	}
	return &Error{Reason: "Could not parse Protobuf - " + err.Error()}
}
