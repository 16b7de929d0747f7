package schema

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/moldau/moldau/internal/schema/tree"
)

// avroParser parses Avro schemas as Java's Schema.Parser does. A name may be used before its
// definition, so uses are linked at the end.
type avroParser struct {
	names   map[string]*AvroType // by full name
	strict  bool
	pending []avroUse
	path    []string // path to the current value, for errors
}

// avroUse is a use of a name that was not yet defined when it was parsed.
type avroUse struct {
	to         **AvroType
	name, full string
	path       string
}

func (p *avroParser) parse(text string) (*AvroType, error) {
	v, err := readTree(text)
	if err != nil {
		return nil, err
	}
	p.path, p.pending = p.path[:0], p.pending[:0]
	root := new(*AvroType)
	if err := p.read(root, v, ""); err != nil {
		return nil, err
	}
	for _, use := range p.pending {
		t := p.names[use.full]
		if t == nil && !p.strict { // Java's parser did this up to Avro 1.11
			t = p.names[use.name]
		}
		if t == nil {
			return nil, &Error{Reason: fmt.Sprintf("Undefined schema: %s", use.full), Path: use.path}
		}
		*use.to = t
	}
	if err := p.checkLinked(*root); err != nil {
		return nil, err
	}
	return *root, nil
}

func (p *avroParser) fail(format string, args ...any) error {
	return &Error{Reason: fmt.Sprintf(format, args...), Path: "/" + strings.Join(p.path, "/")}
}

// within parses a nested value, and adds step to the path in its errors.
func (p *avroParser) within(step string, read func() error) error {
	p.path = append(p.path, step)
	err := read()
	p.path = p.path[:len(p.path)-1]
	return err
}

// read parses one type and stores it in to.
func (p *avroParser) read(to **AvroType, v *tree.Value, space string) error {
	switch v.Kind {
	case tree.String:
		return p.use(to, v.Text, space)
	case tree.Array:
		return p.union(to, v, space)
	case tree.Object:
	default:
		return p.fail("Schema not yet supported: %s", shortened(v.String()))
	}
	kind, ok := v.GetString("type")
	if !ok {
		if nested := v.Get("type"); nested != nil && nested.Kind != tree.Null {
			return p.fail("No type: %s (a type definition cannot be nested in the \"type\" attribute of another type)", shortened(v.String()))
		}
		return p.fail("No type: %s", shortened(v.String()))
	}
	t := &AvroType{Kind: kind}
	switch kind {
	case "error", "record":
		t.Kind, t.IsError = "record", kind == "error"
		return p.record(to, t, v, space)
	case "enum":
		return p.enum(to, t, v, space)
	case "fixed":
		return p.fixed(to, t, v, space)
	case "array", "map":
		member, missing := "items", "Array has no items type"
		if kind == "map" {
			member, missing = "values", "Map has no values type"
		}
		items := v.Get(member)
		if items == nil {
			return p.fail("%s: %s", missing, shortened(v.String()))
		}
		*to = t
		t.Props = avroProps(v, "doc", "fields", "items", "name", "namespace", "size", "symbols", "values", "type", "aliases")
		return p.within(member, func() error { return p.read(&t.Items, items, space) })
	}
	if !avroPrimitive(kind) {
		return p.use(to, kind, space)
	}
	*to = t
	t.Props = avroProps(v, "doc", "fields", "items", "name", "namespace", "size", "symbols", "values", "type", "aliases")
	return nil
}

// use resolves a reference to a type by name.
func (p *avroParser) use(to **AvroType, name, space string) error {
	if avroPrimitive(name) {
		*to = &AvroType{Kind: name}
		return nil
	}
	full := name
	if space != "" && !strings.Contains(name, ".") {
		full = space + "." + name
	}
	for _, candidate := range [...]string{full, name} {
		if t := p.names[candidate]; t != nil {
			*to = t
			return nil
		}
	}
	p.pending = append(p.pending, avroUse{to: to, name: name, full: full, path: "/" + strings.Join(p.path, "/")})
	return nil
}

func (p *avroParser) union(to **AvroType, v *tree.Value, space string) error {
	t := &AvroType{Kind: "union", Branches: make([]*AvroType, len(v.Members))}
	*to = t
	for i := range v.Members {
		err := p.within(strconv.Itoa(i), func() error { return p.read(&t.Branches[i], &v.Members[i].Value, space) })
		if err != nil {
			return err
		}
	}
	return nil
}

// name parses the name, doc and aliases of a type, and defines the type.
func (p *avroParser) name(to **AvroType, t *AvroType, v *tree.Value, space string) error {
	name, ok := v.GetString("name")
	if !ok {
		return p.fail("No name in schema: %s", shortened(v.String()))
	}
	if own, ok := v.GetString("namespace"); ok {
		space = own
	}
	if dot := strings.LastIndexByte(name, '.'); dot >= 0 {
		space, name = name[:dot], name[dot+1:]
	}
	t.Name, t.Space = name, space
	if err := p.checkName(name); err != nil {
		return err
	}
	if p.strict && space != "" {
		for part := range strings.SplitSeq(space, ".") {
			if err := p.checkName(part); err != nil {
				return err
			}
		}
	}
	if avroPrimitive(t.FullName()) {
		return p.fail("Schemas may not be named after primitives: %s", t.FullName())
	}
	if doc, ok := v.GetString("doc"); ok {
		t.Doc = &doc
	}
	aliases, err := p.aliases(v)
	for _, alias := range aliases {
		if !strings.Contains(alias, ".") && t.Space != "" {
			alias = t.Space + "." + alias
		}
		t.Aliases = append(t.Aliases, strings.TrimPrefix(alias, "."))
	}
	t.Aliases = withoutRepeats(t.Aliases)
	*to = t
	return err
}

// withoutRepeats removes duplicate names and keeps the first occurrence.
func withoutRepeats(names []string) []string {
	seen := make(map[string]bool)
	return slices.DeleteFunc(names, func(name string) bool {
		repeated := seen[name]
		seen[name] = true
		return repeated
	})
}

func (p *avroParser) aliases(v *tree.Value) (aliases []string, err error) {
	list := v.Get("aliases")
	if list == nil {
		return nil, nil
	}
	if list.Kind != tree.Array {
		return nil, p.fail("aliases not an array: %s", shortened(v.String()))
	}
	for i := range list.Members {
		alias := &list.Members[i].Value
		if alias.Kind != tree.String {
			return nil, p.fail("alias not a string: %s", shortened(alias.String()))
		}
		aliases = append(aliases, alias.Text)
	}
	return withoutRepeats(aliases), nil
}

// define registers a named type. A second definition must be identical to the first.
func (p *avroParser) define(to **AvroType, t *AvroType) error {
	full := t.FullName()
	if known := p.names[full]; known != nil && known != t {
		if printAvro(known, nil) != printAvro(t, nil) {
			return p.fail("Can't redefine: %s", full)
		}
		*to = known
		return nil
	}
	p.names[full] = t
	return nil
}

func (p *avroParser) record(to **AvroType, t *AvroType, v *tree.Value, space string) error {
	if err := p.name(to, t, v, space); err != nil {
		return err
	}
	list := v.Get("fields")
	if list == nil || list.Kind != tree.Array {
		return p.fail("Record has no fields: %s", shortened(v.String()))
	}
	t.Fields = make([]*AvroField, len(list.Members))
	seen := make(map[string]bool, len(list.Members))
	for i := range list.Members {
		f := &AvroField{}
		t.Fields[i] = f
		err := p.within("fields/"+strconv.Itoa(i), func() error {
			if err := p.field(f, &list.Members[i].Value, t.Space); err != nil {
				return err
			}
			if seen[f.Name] {
				return p.fail("Duplicate field %s in record %s", f.Name, t.FullName())
			}
			return nil
		})
		if err != nil {
			return err
		}
		seen[f.Name] = true
	}
	t.Props = avroProps(v, "doc", "fields", "items", "name", "namespace", "size", "symbols", "values", "type", "aliases")
	return p.define(to, t)
}

func (p *avroParser) field(f *AvroField, v *tree.Value, space string) (err error) {
	var ok bool
	if f.Name, ok = v.GetString("name"); !ok {
		return p.fail("No field name: %s", shortened(v.String()))
	}
	if err := p.checkName(f.Name); err != nil {
		return err
	}
	if doc, ok := v.GetString("doc"); ok {
		f.Doc = &doc
	}
	kind := v.Get("type")
	if kind == nil {
		return p.fail("No field type: %s", shortened(v.String()))
	}
	if err := p.within("type", func() error { return p.read(&f.Type, kind, space) }); err != nil {
		return err
	}
	if order := v.Get("order"); order != nil {
		f.Order = strings.ToLower(order.Text)
		switch f.Order {
		case "ascending":
			f.Order = ""
		case "descending", "ignore":
		default:
			return p.fail("No enum constant order: %s (expected ascending, descending or ignore)", order.Text)
		}
	}
	f.Default = v.Get("default")
	if f.Aliases, err = p.aliases(v); err != nil {
		return err
	}
	f.Props = avroProps(v, "default", "doc", "name", "order", "type", "aliases")
	return nil
}

func (p *avroParser) enum(to **AvroType, t *AvroType, v *tree.Value, space string) error {
	if err := p.name(to, t, v, space); err != nil {
		return err
	}
	list := v.Get("symbols")
	if list == nil || list.Kind != tree.Array {
		return p.fail("Enum has no symbols: %s", shortened(v.String()))
	}
	seen := make(map[string]bool, len(list.Members))
	for i := range list.Members {
		symbol := list.Members[i].Value.Text
		if list.Members[i].Value.Kind != tree.String {
			symbol = ""
		}
		if err := p.within("symbols/"+strconv.Itoa(i), func() error { return p.checkName(symbol) }); err != nil {
			return err
		}
		if seen[symbol] {
			return p.fail("Duplicate enum symbol: %s", symbol)
		}
		seen[symbol] = true
		t.Symbols = append(t.Symbols, symbol)
	}
	if symbol, ok := v.GetString("default"); ok {
		if !seen[symbol] {
			return p.fail("The Enum Default: %s is not in the enum symbol set: [%s]", symbol, strings.Join(t.Symbols, ", "))
		}
		t.Default = &symbol
	}
	t.Props = avroProps(v, "doc", "fields", "items", "name", "namespace", "size", "symbols", "values", "type", "aliases", "default")
	return p.define(to, t)
}

func (p *avroParser) fixed(to **AvroType, t *AvroType, v *tree.Value, space string) error {
	if err := p.name(to, t, v, space); err != nil {
		return err
	}
	size := v.Get("size")
	if size == nil || size.Kind != tree.Number || !tree.IsInteger(size.Text) || !tree.Fits(size.Text, 32) {
		return p.fail("Invalid or no size: %s", shortened(v.String()))
	}
	t.Size, _ = strconv.Atoi(size.Text)
	if t.Size < 0 {
		return p.fail("Malformed data. Length is negative: %d", t.Size)
	}
	t.Props = avroProps(v, "doc", "fields", "items", "name", "namespace", "size", "symbols", "values", "type", "aliases")
	return p.define(to, t)
}

func avroProps(v *tree.Value, reserved ...string) (props []tree.Member) {
	for _, m := range v.Members {
		if !slices.Contains(reserved, m.Name) {
			props = append(props, m)
		}
	}
	return props
}

// checkName restricts the names in a new schema to ASCII, as the specification requires. Stored
// schemas may contain letters of any script.
func (p *avroParser) checkName(name string) error {
	if name == "" {
		return p.fail("Empty name")
	}
	for i, r := range name {
		letter, digit := r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z', r >= '0' && r <= '9'
		if !p.strict {
			letter, digit = unicode.IsLetter(r), unicode.IsDigit(r)
		}
		switch {
		case letter || r == '_' || i > 0 && digit:
		case i == 0:
			return p.fail("Illegal initial character: %s", name)
		default:
			return p.fail("Illegal character in: %s", name)
		}
	}
	return nil
}
