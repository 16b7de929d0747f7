package durable

import "github.com/moldau/moldau/broker/storage/seglog"

// FinishExchange completes an exchange once the new segment's .log has its .swap name. gone lists
// the base offsets of the other segments that it replaces. It can safely be repeated after a crash.
func (d *Files) FinishExchange(dir string, base int64, gone []int64) error {
	for _, b := range gone {
		for _, suffix := range seglog.SegmentSuffixes() {
			if err := IgnoreMissing(d.FS.Remove(dir + "/" + seglog.FileName(b, suffix))); err != nil {
				return err
			}
		}
	}
	for _, suffix := range []string{seglog.IndexSuffix, seglog.TimeIndexSuffix, seglog.TxnIndexSuffix} {
		name := dir + "/" + seglog.FileName(base, suffix)
		if err := IgnoreMissing(d.Rename(name+seglog.CleanedSuffix, name)); err != nil {
			return err
		}
	}
	if err := d.SyncDir(dir, PromiseSwapped); err != nil {
		return err
	}
	log := dir + "/" + seglog.FileName(base, seglog.LogSuffix)
	return d.Rename(log+seglog.SwapSuffix, log)
}

// StartExchanges renames the .log.cleaned files of these segments to .log.swap, and then removes
// seglog.ExchangeFile.
func (d *Files) StartExchanges(dir string, bases []int64) error {
	for _, base := range bases {
		log := dir + "/" + seglog.FileName(base, seglog.LogSuffix)
		if err := d.Rename(log+seglog.CleanedSuffix, log+seglog.SwapSuffix); err != nil {
			return err
		}
	}
	// This sync guarantees that every segment has its .swap name before the marker is removed.
	if err := d.SyncDir(dir, PromiseSwap); err != nil {
		return err
	}
	if err := d.FS.Remove(dir + "/" + seglog.ExchangeFile); err != nil {
		return err
	}
	// This sync guarantees that the marker cannot apply to the incomplete files of a later cleaning.
	return d.SyncDir(dir, PromiseSwapped)
}
