package simnet

// finDelayMax is the longest time by which the end of a stream follows released bytes.
const finDelayMax = retransmitMax / 2

// Tap receives the bytes of one connection, in the order in which they are written. It runs with the
// fabric's lock held, so it must not block, call the fabric or retain the data.
type Tap func(w Written)

// Written is a part of a connection's bytes.
type Written struct {
	Data []byte
	// Response is true if the accepting end wrote the data.
	Response bool

	pipe *pipe
}

// SetTap sets the function that returns the Tap of each new connection between two hosts, or nil.
// The address is the address that the client dialed.
func (f *Fabric) SetTap(open func(client, server, address string) Tap) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.openTap = open
}

// Held reports whether earlier bytes in this direction are being held.
func (w Written) Held() bool { return w.pipe.holding }

// Hold keeps Data[from:] from the reader until release is called. All later bytes in this direction
// wait too, and so does the end of the stream. The bytes are delivered even if their writer has
// closed the connection. Only a Tap may call Hold, and only if Held is false. A Tap must not call
// release.
func (w Written) Hold(from int) (release func()) {
	p := w.pipe
	p.holding, p.passing = true, p.length+from
	f := p.link.fabric
	since := f.now()
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		p.holding = false
		p.link.impaired(f.marks.delay, since, f.now())
		if p.finSent && !p.silent { // a reader may drop a request if the end follows immediately
			p.fin = max(p.fin, f.now()+upTo(f.draw.heal, finDelayMax))
		}
		p.reader.notify()
	}
}

// tap passes bytes that are about to enter the pipe to the connection's Tap. The caller must hold
// mu.
func (c *conn) tap(data []byte) {
	if c.pair.tap != nil && len(data) > 0 && !c.closed && !c.out.readerClosed {
		c.pair.tap(Written{Data: data, Response: c.accepted, pipe: c.out})
	}
}
