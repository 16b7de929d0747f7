package layout

import (
	"archive/zip"
	"io"
	"io/fs"
	"time"
)

// WriteZip writes a reproducible zip archive of regular files. stored names the entry that stays uncompressed, if any.
func WriteZip(w io.Writer, date time.Time, entries []Entry, stored string) error {
	out := zip.NewWriter(w)
	for _, e := range entries {
		content, err := e.Content()
		if err != nil {
			return err
		}
		header := &zip.FileHeader{Name: e.Name, Method: zip.Deflate, Modified: date.UTC()}
		if e.Name == stored {
			header.Method = zip.Store
		}
		header.SetMode(fs.FileMode(e.Mode))
		file, err := out.CreateHeader(header)
		if err != nil {
			return err
		}
		if _, err := file.Write(content); err != nil {
			return err
		}
	}
	return out.Close()
}
