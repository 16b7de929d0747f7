package mutant

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moldau/moldau/sim/internal/tokenedit"
)

// Variants puts handwritten changes behind the switch, so that one binary contains all of them.
//
// A changed function gets a renamed copy with the change, and the original calls that copy if the
// variant is active. Added imports, declarations and struct fields are present for all variants.
// No other change is supported.
type Variants struct {
	root      string
	originals map[string]*sourceFile
	edits     map[string][]edit
	added     map[string]string // the text of each addition, by scope and name
}

// NewVariants returns an empty set of variants of the module at root.
func NewVariants(root string) *Variants {
	return &Variants{root: root, originals: map[string]*sourceFile{}, edits: map[string][]edit{}, added: map[string]string{}}
}

// Add adds the variant with the given number. Its files are keyed by path relative to the root. If
// the variant cannot be put behind the switch, Add returns the reason and adds nothing.
func (v *Variants) Add(number int, files map[string][]byte) error {
	if number >= SampleMax {
		return fmt.Errorf("the switch is limited to %d variants", SampleMax)
	}
	added, edits := maps.Clone(v.added), map[string][]edit{}
	for _, name := range sortedKeys(files) {
		original, err := v.original(name)
		if err != nil {
			return err
		}
		changed, err := parseSource(name, files[name])
		if err != nil {
			return err
		}
		d := difference{number: number, original: original, changed: changed, added: added}
		err = d.find()
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		edits[name] = d.edits
	}
	v.added = added
	for _, name := range sortedKeys(edits) {
		for _, e := range edits[name] {
			e.rank = len(v.edits[name])
			v.edits[name] = append(v.edits[name], e)
		}
	}
	return nil
}

// Files returns the files that contain the variants, keyed by path relative to the root.
func (v *Variants) Files() map[string][]byte {
	files := map[string][]byte{switchFile: switchSource}
	for _, name := range sortedKeys(v.edits) {
		files[name] = apply(v.originals[name].text, v.edits[name])
	}
	return files
}

func (v *Variants) original(name string) (*sourceFile, error) {
	if v.originals[name] != nil {
		return v.originals[name], nil
	}
	text, err := os.ReadFile(filepath.Join(v.root, filepath.FromSlash(name)))
	if err != nil {
		return nil, err
	}
	v.originals[name], err = parseSource(name, text)
	return v.originals[name], err
}

// sourceFile is a parsed Go file.
type sourceFile struct {
	syntax *ast.File
	tokens *token.File
	text   []byte
}

func parseSource(name string, text []byte) (*sourceFile, error) {
	fset := token.NewFileSet()
	syntax, err := parser.ParseFile(fset, name, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	return &sourceFile{syntax: syntax, tokens: fset.File(syntax.Pos()), text: text}, nil
}

func (f *sourceFile) between(from, to token.Pos) string {
	return string(f.text[f.tokens.Offset(from):f.tokens.Offset(to)])
}

func (f *sourceFile) of(n ast.Node) string { return f.between(n.Pos(), n.End()) }

// head returns the part of a declaration that a variant must not change.
func (f *sourceFile) head(decl ast.Decl) string {
	switch decl := decl.(type) {
	case *ast.FuncDecl:
		if decl.Body != nil {
			return f.between(decl.Pos(), decl.Body.Pos())
		}
	case *ast.GenDecl:
		if decl.Tok == token.IMPORT {
			return "import"
		}
		if structFields(decl) != nil {
			return f.between(decl.Pos(), structFields(decl).Pos())
		}
	}
	return f.of(decl)
}

// structFields returns the fields if decl declares exactly one struct type, and nil otherwise.
func structFields(decl *ast.GenDecl) *ast.FieldList {
	if decl.Tok != token.TYPE || len(decl.Specs) != 1 {
		return nil
	}
	s, ok := decl.Specs[0].(*ast.TypeSpec).Type.(*ast.StructType)
	if !ok {
		return nil
	}
	return s.Fields
}

// difference collects the edits that put one variant of one file behind the switch.
type difference struct {
	number            int
	original, changed *sourceFile
	added             map[string]string
	edits             []edit
}

func (d *difference) find() error {
	var errs []error
	for _, spec := range d.changed.syntax.Imports {
		d.addImport(d.changed.of(spec))
	}
	rest := slices.Clone(d.changed.syntax.Decls)
	for _, before := range d.original.syntax.Decls {
		head := d.original.head(before)
		if head == "import" {
			continue
		}
		i := slices.IndexFunc(rest, func(after ast.Decl) bool { return tokenedit.Equal(d.changed.head(after), head) })
		if i < 0 {
			line, _, _ := strings.Cut(head, "\n")
			return fmt.Errorf("the declaration %q is changed", strings.TrimSpace(line))
		}
		errs = append(errs, d.compare(before, rest[i]))
		rest = slices.Delete(rest, i, i+1)
	}
	for _, decl := range rest {
		if d.changed.head(decl) != "import" {
			errs = append(errs, d.add(tokenedit.Names(decl), d.original.syntax.FileEnd, "\n"+d.changed.of(decl)+"\n"))
		}
	}
	return errors.Join(errs...)
}

// compare handles two declarations that have the same head.
func (d *difference) compare(before, after ast.Decl) error {
	if d.original.of(before) == d.changed.of(after) {
		return nil
	}
	function, ok := before.(*ast.FuncDecl)
	if ok {
		return d.copyFunction(function, after.(*ast.FuncDecl).Body)
	}
	name := before.(*ast.GenDecl).Specs[0].(*ast.TypeSpec).Name.Name
	fields := structFields(before.(*ast.GenDecl))
	missing := fields.List
	for _, field := range structFields(after.(*ast.GenDecl)).List {
		if len(missing) > 0 && tokenedit.Equal(d.original.of(missing[0]), d.changed.of(field)) {
			missing = missing[1:]
			continue
		}
		if len(field.Names) == 0 {
			return fmt.Errorf("%s gets an embedded field", name)
		}
		err := d.add(qualified(name+".", field.Names), fields.Opening+1, d.changed.of(field)+";")
		if err != nil {
			return err
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("a field of %s is changed", name)
	}
	return nil
}

// copyFunction appends a copy of f that has the given body, and makes f call the copy. The copy
// omits the parameters without a name, because f cannot pass them.
func (d *difference) copyFunction(f *ast.FuncDecl, body *ast.BlockStmt) error {
	if strings.Contains(d.changed.of(body), "recover()") {
		return fmt.Errorf("%s calls recover, whose result depends on the call depth", f.Name)
	}
	name := fmt.Sprintf("%s_variant%d", f.Name, d.number)
	signature, callee := name, name
	receiver, argument := d.parameters(f.Recv)
	if receiver != "" {
		signature, callee = "("+receiver+") "+name, argument+"."+name
	}
	if f.Type.TypeParams != nil {
		_, types := d.parameters(f.Type.TypeParams)
		signature, callee = signature+d.original.of(f.Type.TypeParams), callee+"["+types+"]"
	}
	parameters, arguments := d.parameters(f.Type.Params)
	signature += "(" + parameters + ")"
	call := callee + "(" + arguments + "); return"
	if f.Type.Results != nil {
		signature += " " + d.original.of(f.Type.Results)
		call = "return " + callee + "(" + arguments + ")"
	}
	d.addImport(fmt.Sprintf("%q", switchPath))
	d.insert(f.Body.Lbrace+1, fmt.Sprintf(" if %s.Active(%d) { %s };", switchName, d.number, call))
	// The line directive gives the copy the line numbers of the original in stack traces.
	line := d.original.tokens.Line(f.Body.Lbrace)
	d.insert(d.original.syntax.FileEnd, fmt.Sprintf("\nfunc %s /*line :%d:1*/%s\n", signature, line, d.changed.of(body)))
	return nil
}

// parameters returns the declarations of the named parameters, and the arguments that pass them.
func (d *difference) parameters(list *ast.FieldList) (declarations, arguments string) {
	if list == nil {
		return "", ""
	}
	var declared, passed []string
	for _, field := range list.List {
		_, variadic := field.Type.(*ast.Ellipsis)
		for _, name := range qualified("", field.Names) {
			declared = append(declared, name+" "+d.original.of(field.Type))
			if variadic {
				name += "..."
			}
			passed = append(passed, name)
		}
	}
	return strings.Join(declared, ", "), strings.Join(passed, ", ")
}

// qualified returns the identifiers that are not blank, each with a prefix.
func qualified(prefix string, identifiers []*ast.Ident) (names []string) {
	for _, id := range identifiers {
		if id.Name != "_" {
			names = append(names, prefix+id.Name)
		}
	}
	return names
}

// add inserts text that defines names. Variants share an addition if its text is identical.
func (d *difference) add(names []string, at token.Pos, text string) error {
	shared := false
	for _, name := range names {
		key := path.Dir(d.original.tokens.Name()) + " " + name
		shared = d.added[key] == text
		if name == "init" || d.added[key] != "" && !shared {
			return fmt.Errorf("the addition of %s would affect other variants", name)
		}
		d.added[key] = text
	}
	if !shared {
		d.insert(at, text)
	}
	return nil
}

// addImport adds an import that the file does not have yet.
func (d *difference) addImport(spec string) {
	key := d.original.tokens.Name() + " " + spec
	imported := slices.ContainsFunc(d.original.syntax.Imports, func(s *ast.ImportSpec) bool { return d.original.of(s) == spec })
	if !imported && d.added[key] == "" {
		d.added[key] = spec
		d.insert(d.original.syntax.Name.End(), "; import "+spec)
	}
}

func (d *difference) insert(at token.Pos, text string) {
	d.edits = append(d.edits, edit{at: d.original.tokens.Offset(at), text: text})
}
