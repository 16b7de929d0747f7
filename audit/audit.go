// Package audit defines the audit log format. Each line is a JSON object that records a principal,
// its address and its request. Each line includes the hash of the previous one, so changing or
// removing a line breaks the chain.
//
// The broker decides what to audit. An attacker who can write the file can create a whole new
// chain. To detect that, store the hash of the last line elsewhere.
package audit

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// Entry is one audited request.
type Entry struct {
	Time      string `json:"time"` // RFC 3339
	Principal string `json:"principal"`
	Host      string `json:"host"`
	Request   string `json:"request"`
	Resource  string `json:"resource,omitempty"`
	Name      string `json:"name,omitempty"`
	Allowed   bool   `json:"allowed"`
	// Error is the Kafka error name if the request was allowed but failed.
	Error string `json:"error,omitempty"`
	// Settings lists the names of the changed properties, separated by commas.
	Settings string `json:"settings,omitempty"`
	// Values has a line for each changed property with its new value, except for secrets. See Assignment.
	Values string `json:"values,omitempty"`
	// Groups lists the principal's user groups, separated by semicolons.
	Groups string `json:"groups,omitempty"`
	// Count is the number of occurrences since the previous identical line.
	Count int `json:"count"`
}

// line is an entry as it is stored. Hash covers Before and the entry.
type line struct {
	Entry
	Before string `json:"before"`
	Hash   string `json:"hash"`
}

// Chain creates lines. The zero value starts a new chain.
type Chain struct{ last string }

// After returns a chain that continues after the line with the given hash.
func After(hash string) Chain { return Chain{hash} }

// Last returns the hash of the last line, or "" if there is none.
func (c *Chain) Last() string { return c.last }

// Append adds an entry's line to dst.
func (c *Chain) Append(dst []byte, e Entry) []byte {
	l := line{Entry: e, Before: c.last}
	l.Hash = sum(l)
	c.last = l.Hash
	b, _ := json.Marshal(l) // cannot fail for strings, numbers and booleans
	return append(append(dst, b...), '\n')
}

func sum(l line) string {
	l.Hash = ""
	b, _ := json.Marshal(l)
	return sumOf(b)
}

func sumOf(b []byte) string {
	h := sha256.Sum256(b)
	return hex.EncodeToString(h[:])
}

// hashes reports whether a line ends with the hash of its exact bytes. Hashing the decoded value
// would not be safe, because JSON decoders can interpret the same bytes differently.
func hashes(b []byte, hash string) bool {
	all, ok := bytes.CutSuffix(b, []byte(hash+`"}`))
	return ok && hash == sumOf(append(bytes.Clone(all), `"}`...))
}

// Verified summarizes a verified chain.
type Verified struct {
	Lines int
	Last  string // the hash of its last line
}

// lineBytesMax is the maximum length of a line.
const lineBytesMax = 1 << 20

// Verify verifies a chain that starts at its beginning, or after the line with the hash after. The
// error names the first invalid line.
func Verify(r io.Reader, after string) (v Verified, err error) {
	v.Last = after
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, lineBytesMax)
	for lines.Scan() {
		if err := v.Take(lines.Bytes()); err != nil {
			return v, err
		}
	}
	return v, lines.Err()
}

// Take verifies the next line of a chain.
func (v *Verified) Take(b []byte) error {
	v.Lines++
	var l line
	switch err := json.Unmarshal(b, &l); {
	case err != nil:
		return fmt.Errorf("line %d is not an audit log entry: %w", v.Lines, err)
	case l.Before != v.Last:
		return fmt.Errorf("line %d does not follow the previous line: lines were removed, inserted or moved", v.Lines)
	case !hashes(b, l.Hash):
		return fmt.Errorf("line %d was changed", v.Lines)
	}
	v.Last = l.Hash
	return nil
}

// HashOf returns the hash in a line, or "" if the line is invalid.
func HashOf(b []byte) string {
	_, hash := Hashes(b)
	return hash
}

// Hashes returns the hashes of the previous line and of this line, or empty strings if the line is
// invalid.
func Hashes(b []byte) (before, own string) {
	var l line
	if err := json.Unmarshal(b, &l); err != nil {
		return "", ""
	}
	return l.Before, l.Hash
}

// Resume continues an existing chain. whole is the length of the complete lines, so that the caller
// can truncate a line that a crash cut short. Resume skips corrupt lines, which Verify reports. It
// fails if there is no valid line, because the file then probably belongs to another program.
func Resume(r io.Reader) (c Chain, whole int64, err error) {
	in := bufio.NewReader(r)
	var damaged error
	for {
		b, err := in.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			if c.last == "" {
				return c, whole, damaged
			}
			return c, whole, nil
		}
		if err != nil {
			return c, whole, err
		}
		whole += int64(len(b))
		var l line
		// An earlier release left zeros if the file was truncated while the node had it open.
		if err := json.Unmarshal(bytes.TrimLeft(b, "\x00"), &l); err != nil {
			damaged = fmt.Errorf("not an audit log: %w", err)
			continue
		}
		c.last = l.Hash
	}
}
