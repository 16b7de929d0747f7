package kerberos

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/jcmturner/gokrb5/v8/types"
	"golang.org/x/crypto/cryptobyte"
)

// keytabEntry is one long-term key of a principal.
type keytabEntry struct {
	of      principal
	version uint32
	key     types.EncryptionKey
}

var errKeytabCorrupt = errors.New("the keytab is truncated or corrupt")

// parseKeytab parses MIT's keytab format, version 2.
func parseKeytab(file []byte) (entries []keytabEntry, err error) {
	if !bytes.HasPrefix(file, []byte{5, 2}) {
		return nil, errors.New("the file is not a keytab; decode it first if it is in base64")
	}
	for s := cryptobyte.String(file[2:]); !s.Empty(); {
		var size uint32
		var record []byte
		if !s.ReadUint32(&size) {
			return nil, errKeytabCorrupt
		}
		switch n := int(int32(size)); {
		case n == 0: // the end of the entries
			return entries, nil
		case n < 0 && s.Skip(-n): // a deleted entry
			continue
		case n < 0 || !s.ReadBytes(&record, n):
			return nil, errKeytabCorrupt
		}
		e, ok := parseKeytabEntry(record)
		if !ok {
			return nil, errKeytabCorrupt
		}
		entries = append(entries, e)
	}
	return entries, nil
}

func parseKeytabEntry(s cryptobyte.String) (e keytabEntry, ok bool) {
	var parts, keyType uint16
	var shortVersion uint8
	var field cryptobyte.String
	if !s.ReadUint16(&parts) || !s.ReadUint16LengthPrefixed(&field) {
		return e, false
	}
	e.of.realm = string(field)
	for range parts {
		if !s.ReadUint16LengthPrefixed(&field) {
			return e, false
		}
		e.of.parts = append(e.of.parts, string(field))
	}
	const nameTypeAndTimestamp = 8
	if !s.Skip(nameTypeAndTimestamp) || !s.ReadUint8(&shortVersion) || !s.ReadUint16(&keyType) || !s.ReadUint16LengthPrefixed(&field) {
		return e, false
	}
	e.key = types.EncryptionKey{KeyType: int32(keyType), KeyValue: field}
	if !s.ReadUint32(&e.version) || e.version == 0 { // the 32-bit version is optional
		e.version = uint32(shortVersion)
	}
	return e, true
}

// readKeys returns the AES keys of a principal in a keytab file, newest first. If the principal is
// nil, it returns the keys of all principals.
func readKeys(h Host, file string, of *principal) ([]keytabEntry, error) {
	b, err := h.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("cannot read the keytab: %w", err)
	}
	all, err := parseKeytab(b)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	own := slices.DeleteFunc(slices.Clone(all), func(e keytabEntry) bool { return of != nil && !e.of.equal(*of) })
	if len(own) == 0 && len(all) > 0 {
		return nil, fmt.Errorf("keytab %s has no key for %s, only for %s", file, of, principalsOf(all))
	}
	own = slices.DeleteFunc(own, func(e keytabEntry) bool { return checkKey(e.key) != nil })
	if len(own) == 0 {
		return nil, fmt.Errorf("keytab %s has no AES key for the principal: RC4, DES and Camellia are not supported", file)
	}
	slices.SortStableFunc(own, func(a, b keytabEntry) int { return int(int64(b.version) - int64(a.version)) })
	return own, nil
}

// principalsOf returns the distinct principals of some entries, for a message.
func principalsOf(entries []keytabEntry) (names []string) {
	for _, e := range entries {
		names = append(names, e.of.String())
	}
	slices.Sort(names)
	return slices.Compact(names)
}
