package tokenedit

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
)

// span is a byte range of a file.
type span struct{ start, end int }

// Replace returns a file in which replacement takes the place of the tokens of old. They must occur
// exactly once in the named declaration.
//
// The name is that of a function, type, variable or constant, "Type.Method" for a method, or
// "import". The replacement is inserted as it is. It must end with a line break if it ends with a
// statement or field and old does not.
func Replace(source []byte, declaration, old, replacement string) ([]byte, error) {
	pattern, err := scan(old)
	if err != nil {
		return nil, fmt.Errorf("the old text does not consist of whole tokens: %w", err)
	}
	if len(pattern) == 0 {
		return nil, errors.New("the old text has no tokens")
	}
	scopes, err := declarations(source, declaration)
	if err != nil {
		return nil, err
	}
	var matches []span
	for _, scope := range scopes {
		tokens, err := scan(string(source[scope.start:scope.end]))
		if err != nil {
			return nil, err
		}
		for i, first := range tokens {
			end, ok := match(tokens[i:], pattern)
			if ok {
				matches = append(matches, span{scope.start + first.start, scope.start + end})
			}
		}
	}
	if len(matches) != 1 {
		return nil, fmt.Errorf("the old text occurs %d times in %s, want 1:\n%s", len(matches), declaration, old)
	}
	// The spaces keep the replacement from merging with the adjacent tokens.
	return slices.Concat(source[:matches[0].start], []byte(" "+replacement+" "), source[matches[0].end:]), nil
}

// match reports whether tokens starts with pattern, and returns the end of the text to replace.
// That text extends to the next token, because a line break before that token could become a
// semicolon after the replacement.
func match(tokens, pattern []lexeme) (end int, ok bool) {
	n := len(pattern)
	// A separator at the end of the pattern is optional at the end of a list or declaration.
	if n > 1 && pattern[n-1].isSeparator() {
		if len(tokens) == n-1 || (len(tokens) >= n && tokens[n-1].isClosingBracket()) {
			n--
		}
	}
	if len(tokens) < n || !slices.EqualFunc(tokens[:n], pattern[:n], lexeme.equal) {
		return 0, false
	}
	if len(tokens) == n {
		return tokens[n-1].end, true
	}
	return tokens[n].start, true
}

// declarations returns the top-level declarations with a name. Imports and init functions can have several.
func declarations(source []byte, name string) ([]span, error) {
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, "", source, parser.SkipObjectResolution)
	if err != nil {
		return nil, fmt.Errorf("parse the file: %w", err)
	}
	positions := fset.File(file.Pos())
	var found []span
	for _, decl := range file.Decls {
		if slices.Contains(Names(decl), name) {
			found = append(found, span{positions.Offset(decl.Pos()), positions.Offset(decl.End())})
		}
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("the file does not declare %s", name)
	}
	return found, nil
}

// Names returns the names by which Replace finds a declaration.
func Names(decl ast.Decl) (names []string) {
	switch decl := decl.(type) {
	case *ast.FuncDecl:
		if decl.Recv == nil {
			return []string{decl.Name.Name}
		}
		return []string{receiverType(decl.Recv.List[0].Type) + "." + decl.Name.Name}
	case *ast.GenDecl:
		for _, spec := range decl.Specs {
			switch spec := spec.(type) {
			case *ast.ImportSpec:
				return []string{"import"}
			case *ast.TypeSpec:
				names = append(names, spec.Name.Name)
			case *ast.ValueSpec:
				for _, id := range spec.Names {
					if id.Name != "_" {
						names = append(names, id.Name)
					}
				}
			}
		}
	}
	return names
}

// receiverType returns the name of a receiver's type, without a pointer or type parameters.
func receiverType(receiver ast.Expr) string {
	for node := range ast.Preorder(receiver) {
		id, ok := node.(*ast.Ident)
		if ok {
			return id.Name
		}
	}
	return ""
}
