package schema

import (
	"context"
	"embed"
	"errors"
	"io/fs"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/ast"
	"github.com/bufbuild/protocompile/reporter"
	"github.com/moldau/moldau/internal/schema/protofile"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// standard holds the files that any schema may import without a reference. The compiler provides
// google/protobuf/ in addition.
//
//go:embed std
var standard embed.FS

// linkProtobuf resolves the names in a file. node is the file's syntax tree, if available. With it,
// errors include line numbers.
//
// Custom options need not be defined, because Confluent Schema Registry does not check them. A file
// with an unknown option is linked without its custom options.
func linkProtobuf(s *ProtobufSchema, node *ast.FileNode) (protoreflect.FileDescriptor, error) {
	main := protocompile.SearchResult{AST: node}
	if node == nil || s.File.HasMapEntries() {
		text, err := linkable(s.File, s.Dependencies)
		if err != nil {
			return nil, err
		}
		main = protocompile.SearchResult{Source: strings.NewReader(text)}
	}
	file, err := s.compile(main)
	if !errors.Is(err, reporter.ErrInvalidSource) {
		return file, protobufError(protofile.PlacedError(err))
	}
	file, err = s.compile(protocompile.SearchResult{Source: strings.NewReader(s.File.WithoutCustomOptions())})
	var placed reporter.ErrorWithPos
	if errors.As(err, &placed) {
		err = placed.Unwrap() // the position refers to a different text
	}
	return file, protobufError(err)
}

// compile returns reporter.ErrInvalidSource if the only errors are undefined options.
func (s *ProtobufSchema) compile(main protocompile.SearchResult) (protoreflect.FileDescriptor, error) {
	c := protocompile.Compiler{
		Resolver: protocompile.WithStandardImports(protocompile.ResolverFunc(func(path string) (protocompile.SearchResult, error) {
			if path == mainFile {
				return main, nil
			}
			return s.search(path)
		})),
		MaxParallelism: 1,
		Reporter: reporter.NewReporter(func(err reporter.ErrorWithPos) error {
			if strings.Contains(err.Error(), "unknown extension ") {
				return nil
			}
			return err
		}, nil),
	}
	files, err := c.Compile(context.Background(), mainFile)
	if err != nil {
		return nil, err
	}
	return files[0], nil
}

// linkable returns source text that the compiler accepts. In a file that came from a descriptor,
// map entries must be converted back to maps, which the normalized form does.
func linkable(f *protofile.File, dependencies func() ([]*protofile.File, error)) (string, error) {
	if !f.HasMapEntries() {
		return f.String(), nil
	}
	files, err := dependencies()
	if err != nil {
		return "", err
	}
	text, _ := f.Normalize(files)
	return text, nil
}

func (s *ProtobufSchema) search(path string) (protocompile.SearchResult, error) {
	for _, r := range s.references {
		if r.Name != path {
			continue
		}
		f, _, err := readProtobuf(path, r.Text)
		if err != nil {
			return protocompile.SearchResult{}, err
		}
		inner := &ProtobufSchema{File: f, references: s.references}
		if !f.HasMapEntries() {
			return protocompile.SearchResult{Source: strings.NewReader(f.WithoutCustomOptions())}, nil
		}
		text, err := linkable(f, inner.Dependencies)
		return protocompile.SearchResult{Source: strings.NewReader(text)}, err
	}
	text, err := standard.ReadFile("std/" + path)
	if err != nil {
		return protocompile.SearchResult{}, errors.New("no reference has this name")
	}
	return protocompile.SearchResult{Source: strings.NewReader(string(text))}, nil
}

// standardFile returns the standard file with the given name, or nil if there is none.
func standardFile(name string) (*protofile.File, error) {
	text, err := standard.ReadFile("std/" + name)
	if errors.Is(err, fs.ErrNotExist) {
		result, err := protocompile.WithStandardImports(noFiles).FindFileByPath(name)
		if err != nil {
			return nil, nil
		}
		return protofile.FromDescriptor(protodesc.ToFileDescriptorProto(result.Desc)), nil
	}
	f, _, err := protofile.Parse(name, string(text))
	return f, err
}

var noFiles = protocompile.ResolverFunc(func(string) (protocompile.SearchResult, error) {
	return protocompile.SearchResult{}, fs.ErrNotExist
})
