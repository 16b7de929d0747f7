package batch

// EncodeControl encodes a control batch with one record. opts supplies the base offset, the leader
// epoch and, for a transaction marker, the producer. The codec and flags are derived from the
// record.
func EncodeControl(opts BuilderOptions, timestamp int64, c Control) ([]byte, error) {
	opts.Control = true
	opts.Compression = Compression{}
	opts.Transactional = c.EndTxn != nil
	b := NewBuilder(opts)
	if err := b.Append(NewRecord{Timestamp: timestamp, Key: ControlKey(c.Type), Value: c.Value()}); err != nil {
		return nil, err
	}
	return b.Build(nil)
}
