package outline

import (
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/serde/schema"
)

// HasPath reports whether a value with a schema can have a field at the path of a mask. known is false if the schema
// declares no fields.
func HasPath(s schema.Schema, path []string) (has, known bool) {
	roots, err := rootsOf(s)
	if err != nil || len(roots) == 0 {
		return false, false
	}
	if protobuf, ok := s.(*schema.ProtobufSchema); ok { // a record can be any message of the file
		file, _ := protobuf.Descriptor() // rootsOf has checked it
		for i := 1; i < file.Messages().Len(); i++ {
			roots = append(roots, protobufStructure(file.Messages().Get(i)))
		}
	}
	return reaches(roots, path), true
}

func reaches(structures []structure, path []string) bool {
	if len(path) == 0 || (selectsElements(path[0]) && reaches(structures, path[1:])) {
		return true
	}
	for _, s := range structures {
		for _, f := range s.fields() {
			named := slices.Contains([]string{"*", f.Name, f.jsonName}, path[0])
			if named && f.contains(path[1:]) {
				return true
			}
		}
	}
	return false
}

// contains reports whether a field's value can have a path.
func (f Field) contains(path []string) bool {
	if f.open || reaches(f.nested, path) {
		return true
	}
	branches := strings.Split(f.Type, " | ") // the JSON form of an Avro union names its branch
	return len(branches) > 1 && slices.Contains(branches, path[0]) && reaches(f.nested, path[1:])
}

func selectsElements(step string) bool {
	_, err := strconv.Atoi(step)
	return step == "*" || err == nil
}
