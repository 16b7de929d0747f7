package wire

const (
	commandQuery = 3
	nullCell     = 0xfb
)

// Start sends a statement. The caller must then call NextRow until it returns nil.
func (c *Conn) Start(statement string) error {
	if err := c.Command(commandQuery, []byte(statement)); err != nil {
		return err
	}
	packet, err := c.ReadPacket()
	if c.columns = 0; err != nil || packet[0] == 0 {
		return err
	}
	header := Cursor{B: packet}
	columns := header.Length()
	for err == nil && !IsEOF(packet) { // the column definitions
		packet, err = c.ReadPacket()
	}
	if err == nil {
		c.columns = columns
	}
	return err
}

// NextRow returns the next row of the open result, or nil at its end. A nil cell is NULL. NextRow
// reuses the slice cells, and the cells are valid until the next read.
func (c *Conn) NextRow(cells [][]byte) ([][]byte, error) {
	if c.columns == 0 {
		return nil, nil
	}
	packet, err := c.ReadPacket()
	if err != nil || IsEOF(packet) {
		c.columns = 0
		return nil, err
	}
	row := Cursor{B: packet}
	for cells = cells[:0]; len(row.B) > 0; {
		if row.B[0] == nullCell {
			row.B, cells = row.B[1:], append(cells, nil)
		} else {
			cells = append(cells, row.Bytes())
		}
	}
	if row.Failed || len(cells) != c.columns {
		return nil, ErrMalformed
	}
	return cells, nil
}

// Query runs a statement and returns all its rows. NULL becomes the empty string.
func (c *Conn) Query(statement string) (rows [][]string, err error) {
	if err := c.Start(statement); err != nil {
		return nil, err
	}
	for {
		cells, err := c.NextRow(nil)
		if cells == nil {
			return rows, err
		}
		row := make([]string, len(cells))
		for i, cell := range cells {
			row[i] = string(cell)
		}
		rows = append(rows, row)
	}
}

// QueryRow runs a statement that returns a row with at least the given number of columns.
func (c *Conn) QueryRow(statement string, columns int) ([]string, error) {
	rows, err := c.Query(statement)
	if err != nil {
		return nil, err
	}
	if len(rows) == 0 || len(rows[0]) < columns {
		return nil, ErrMalformed
	}
	return rows[0], nil
}

// Exec runs statements until one fails.
func (c *Conn) Exec(statements ...string) error {
	for _, statement := range statements {
		if _, err := c.Query(statement); err != nil {
			return err
		}
	}
	return nil
}
