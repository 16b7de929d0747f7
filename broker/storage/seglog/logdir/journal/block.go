package journal

import (
	"bytes"
	"errors"
)

// ReadBlock reads a block's commits if they come after the commit floor.
func ReadBlock(b []byte, floor uint64) (blockRead, error) { return decodeBlock(bytes.Clone(b), floor) }

// decodeBlock is like ReadBlock, but removes the stamps from the commits in b.
func decodeBlock(b []byte, floor uint64) (blockRead, error) {
	var r blockRead
	sequence := uint64(0)
	for at := int64(0); at+PageBytes <= int64(len(b)); {
		h, err := ParseHead(b[at:], at)
		if errors.Is(err, ErrVersion) {
			return r, err
		}
		if at == 0 && err == nil {
			r.Generation = h.Generation
			if h.Kind == KindCommit && h.Sequence <= floor {
				return r, nil
			}
		}
		if err != nil || h.Kind != KindCommit || h.Generation != r.Generation || at > 0 && h.Sequence != sequence+1 {
			r.Broken = !r.unwritten(b, at) || r.hasCommitFrom(b, at+PageBytes)
			if !r.Broken {
				return r, nil
			}
			return r.scanOn(b, at+PageBytes, floor), nil
		}
		if r.unfinished(b, at, &h) {
			return r, nil
		}
		c, size := takeCommit(b[at:], h)
		c.at = at
		r.Commits = append(r.Commits, c)
		if size < 0 {
			return r.scanOn(b, at+PageBytes, floor), nil
		}
		sequence = h.Sequence
		at += size
	}
	return r, nil
}

// unwritten reports whether the page at position at is provably untouched by the commits of the block's generation.
func (r *blockRead) unwritten(b []byte, at int64) bool {
	if h, err := ParseHead(b[at:], at); err == nil {
		blank := h.Kind == KindBlank && h.Generation == r.Generation
		return blank || !h.unstamped && h.Generation < r.Generation
	}
	generation, ok := parseStamp(b[at:], at)
	return ok && generation < r.Generation
}

// unfinished reports whether the write of the commit at position at was interrupted. Nothing in such a
// commit was acknowledged. Only the newest commit can be unfinished.
func (r *blockRead) unfinished(b []byte, at int64, h *Head) bool {
	end := at + h.Size()
	return !h.unstamped && end <= int64(len(b)) && r.unwritten(b, end-PageBytes) && !r.hasCommitFrom(b, end)
}

// hasCommitFrom reports whether a commit of the block's generation starts at or after position at.
func (r *blockRead) hasCommitFrom(b []byte, at int64) bool {
	for ; at+PageBytes <= int64(len(b)); at += PageBytes {
		if h, err := ParseHead(b[at:], at); err == nil && h.Kind == KindCommit && h.Generation == r.Generation {
			return true
		}
	}
	return false
}

// takeCommit reads the commit at the start of b. size is -1 if the commit does not end within the
// block.
func takeCommit(b []byte, h Head) (c readCommit, size int64) {
	c.Head = h
	size = h.Size()
	if size > int64(len(b)) {
		return c, -1
	}
	listEnd, bodyEnd := h.ends()
	c.listOK = Castagnoli(b[HeadLen:listEnd]) == h.ListCRC
	if !c.listOK {
		return c, size
	}
	bodyOK := Castagnoli(b[listEnd:bodyEnd]) == h.BodyCRC
	if bodyOK {
		b = b[:bodyEnd]
	} else {
		b = bytes.Clone(b[:listEnd]) // scanOn may read these pages again
	}
	if !h.unstamped {
		b = removeStamps(b)
	}
	list := b[HeadLen : HeadLen+int(h.Count)*ListEntryLen]
	c.Ids = parseList(list)
	if bodyOK {
		c.Body = b[HeadLen+len(list):]
	}
	return c, size
}

// scanOn looks for complete commits of the block's generation after an unreadable page. The
// partitions that they list are doubtful, but their marks apply.
func (r blockRead) scanOn(b []byte, at int64, floor uint64) blockRead {
	newest := floor
	if n := len(r.Commits); n > 0 {
		newest = r.Commits[n-1].Head.Sequence
	}
	for at+PageBytes <= int64(len(b)) {
		h, err := ParseHead(b[at:], at)
		live := err == nil && h.Kind == KindCommit && h.Sequence > max(floor, newest) &&
			(r.Generation == 0 || h.Generation == r.Generation)
		if !live {
			at += PageBytes
			continue
		}
		c, size := takeCommit(b[at:], h)
		c.at = at
		if c.Body == nil {
			at += PageBytes
			continue
		}
		r.Generation, newest = h.Generation, h.Sequence
		r.Commits = append(r.Commits, c)
		at += size
	}
	return r
}
