package binlog

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"github.com/moldau/moldau/connect/internal/connectors/mysql/wire"
)

// GTID is a global transaction identifier. Its Source is uuid or uuid:tag in MySQL, and
// domain-server in MariaDB.
type GTID struct {
	Source string
	Number uint64
}

// uuidLength is the length of a UUID as text. The source of a MariaDB GTID is shorter.
const uuidLength = 36

func isMariaDB(source string) bool { return len(source) < uuidLength }

func (g GTID) String() string {
	if isMariaDB(g.Source) {
		return g.Source + "-" + strconv.FormatUint(g.Number, 10)
	}
	return g.Source + ":" + strconv.FormatUint(g.Number, 10)
}

// ParseGTID parses the result of GTID.String. It returns the zero value for an invalid text.
func ParseGTID(text string) GTID {
	s, _ := ParseSet(text) // an invalid set is empty
	for _, h := range s {  //det:ok the set has one source
		return GTID{h.source, h.intervals[0].last}
	}
	return GTID{}
}

// key returns the key of a transaction in a Set: its source in MySQL, and its domain in MariaDB.
func (g GTID) key() string {
	if isMariaDB(g.Source) {
		domain, _, _ := strings.Cut(g.Source, "-")
		return domain
	}
	return g.Source
}

// SameSequence reports whether two transactions are numbered in one sequence.
func (g GTID) SameSequence(other GTID) bool { return g.key() == other.key() }

// FormatUUID returns 16 bytes as text.
func FormatUUID(b []byte) string {
	return uuid.UUID(b).String()
}

// interval is a range of transaction numbers that includes both ends.
type interval struct{ first, last uint64 }

// history holds the transactions of a MySQL source or of a MariaDB domain.
type history struct {
	source    string
	intervals []interval // sorted, and not adjacent; a domain has one, which starts at 0
}

// Set is a set of transactions. In MariaDB, the last GTID of a domain implies all earlier ones. A
// nil Set means that the transactions are not known.
type Set map[string]history

// ParseSet parses the format of gtid_executed or gtid_binlog_pos.
func ParseSet(text string) (Set, error) {
	s := Set{}
	for part := range strings.SplitSeq(strings.ToLower(text), ",") {
		if part = strings.TrimSpace(part); part != "" && !s.parse(part) {
			return nil, fmt.Errorf("%.200q is not a valid GTID set", text)
		}
	}
	return s, nil
}

func (s Set) parse(part string) bool {
	fields := strings.Split(part, ":")
	if len(fields) == 1 {
		var domain, server uint32
		var g GTID
		_, err := fmt.Sscanf(part+"\n", "%d-%d-%d\n", &domain, &server, &g.Number)
		g.Source = fmt.Sprint(domain, "-", server)
		s.Add(g)
		return err == nil
	}
	source := fields[0]
	if id, err := hex.DecodeString(strings.ReplaceAll(source, "-", "")); err != nil || len(id) != 16 || FormatUUID(id) != source {
		return false
	}
	for _, field := range fields[1:] {
		if field != "" && field[0] > '9' {
			source = fields[0] + ":" + field
			continue
		}
		from, to, _ := strings.Cut(field, "-")
		first, err := strconv.ParseUint(from, 10, 63)
		last, err2 := strconv.ParseUint(cmp.Or(to, from), 10, 63)
		if err != nil || err2 != nil || first > last {
			return false
		}
		s.insert(source, interval{first, last})
	}
	return true
}

// Add adds a transaction.
func (s Set) Add(g GTID) {
	if !isMariaDB(g.Source) {
		s.insert(g.Source, interval{g.Number, g.Number})
		return
	}
	domain := g.key()
	s[domain] = history{g.Source, append(s[domain].intervals[:0], interval{0, g.Number})}
}

// Has reports whether s has a transaction.
func (s Set) Has(g GTID) bool {
	return slices.ContainsFunc(s[g.key()].intervals, func(i interval) bool { return i.first <= g.Number && g.Number <= i.last })
}

// Last returns the last transaction in the MariaDB domain of g, or the zero value.
func (s Set) Last(g GTID) GTID {
	if h, ok := s[g.key()]; ok && isMariaDB(g.Source) {
		return GTID{h.source, h.intervals[0].last}
	}
	return GTID{}
}

// Before returns a copy from which a server continues with the transaction g. previous is the
// transaction before g in a MariaDB domain, or the zero value.
func (s Set) Before(g, previous GTID) Set {
	out := s.Clone()
	delete(out, g.key())
	if previous.Source != "" {
		out.Add(previous)
	}
	if isMariaDB(g.Source) {
		return out
	}
	for _, i := range s[g.Source].intervals {
		for _, part := range [...]interval{{i.first, min(i.last, g.Number-1)}, {max(i.first, g.Number+1), i.last}} {
			if part.first <= part.last {
				out.insert(g.Source, part)
			}
		}
	}
	return out
}

func (s Set) insert(source string, add interval) {
	list := s[source].intervals
	from := len(list)
	for from > 0 && list[from-1].last+1 >= add.first {
		from--
	}
	to := from
	for ; to < len(list) && list[to].first <= add.last+1; to++ {
		add = interval{min(add.first, list[to].first), max(add.last, list[to].last)}
	}
	s[source] = history{source, slices.Replace(list, from, to, add)}
}

// Merge adds the MySQL transactions of other whose source satisfies a condition.
func (s Set) Merge(other Set, condition func(source string) bool) {
	for _, h := range other { //det:ok sources are independent
		if !isMariaDB(h.source) && condition(h.source) {
			for _, one := range h.intervals {
				s.insert(h.source, one)
			}
		}
	}
}

// Only returns a copy with the sources that satisfy a condition.
func (s Set) Only(condition func(source string) bool) Set {
	out := maps.Clone(s)
	for key, h := range s { //det:ok sources are independent
		if out[key] = (history{h.source, slices.Clone(h.intervals)}); !condition(h.source) {
			delete(out, key)
		}
	}
	return out
}

// Clone returns a copy. The copy of nil is nil.
func (s Set) Clone() Set { return s.Only(func(string) bool { return true }) }

// Contains reports whether s has all transactions of other.
func (s Set) Contains(other Set) bool {
	for key, h := range other { //det:ok the result is a conjunction
		for _, want := range h.intervals {
			if !slices.ContainsFunc(s[key].intervals, func(i interval) bool { return i.first <= want.first && want.last <= i.last }) {
				return false
			}
		}
	}
	return true
}

func (s Set) String() string {
	var b []byte
	for _, key := range slices.Sorted(maps.Keys(s)) {
		h := s[key]
		if isMariaDB(h.source) {
			b = append(append(b, ','), GTID{h.source, h.intervals[0].last}.String()...)
			continue
		}
		b = append(append(b, ','), h.source...)
		for _, i := range h.intervals {
			b = strconv.AppendUint(append(strconv.AppendUint(append(b, ':'), i.first, 10), '-'), i.last, 10)
		}
	}
	return strings.TrimPrefix(string(b), ",")
}

// taggedFormat marks the first and the last byte of the header of a binary set that has tags.
const taggedFormat = 1<<56 | 1

// encode returns the binary form of a MySQL set.
func (s Set) encode() []byte {
	sources := slices.Sorted(maps.Keys(s))
	header, tagged := uint64(len(sources)), slices.ContainsFunc(sources, func(source string) bool { return len(source) > uuidLength })
	if tagged {
		header = header<<8 | taggedFormat
	}
	b := binary.LittleEndian.AppendUint64(nil, header)
	for _, source := range sources {
		id, tag, _ := strings.Cut(source, ":")
		b, _ = hex.AppendDecode(b, []byte(strings.ReplaceAll(id, "-", ""))) // validated by ParseSet
		if tagged {
			b = append(append(b, byte(len(tag)<<1)), tag...)
		}
		b = binary.LittleEndian.AppendUint64(b, uint64(len(s[source].intervals)))
		for _, i := range s[source].intervals {
			b = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, i.first), i.last+1)
		}
	}
	return b
}

// ParsePreviousGTIDs decodes the transactions that precede a MySQL binlog file.
func ParsePreviousGTIDs(body []byte) (Set, error) {
	s, c := Set{}, wire.Cursor{B: body}
	sources := c.Uint(8)
	tagged := sources>>56 == 1
	if tagged {
		sources = sources << 8 >> 16
	}
	for ; sources > 0 && len(c.B) >= 16; sources-- {
		source := FormatUUID(c.Take(16))
		if tagged {
			source = withTag(source, &c)
		}
		for n := c.Uint(8); n > 0 && !c.Failed; n-- {
			s.insert(source, interval{c.Uint(8), c.Uint(8) - 1})
		}
	}
	if sources > 0 {
		c.Fail()
	}
	return s, c.Err()
}

// withTag appends the tag at the cursor to a UUID.
func withTag(source string, c *wire.Cursor) string {
	if tag := c.Take(int(varint(c))); len(tag) > 0 {
		return source + ":" + string(tag)
	}
	return source
}
