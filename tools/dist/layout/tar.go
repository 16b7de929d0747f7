package layout

import (
	"archive/tar"
	"io"
	"os"
	"time"
)

// Entry is a file, a directory or a symbolic link in an archive.
type Entry struct {
	Name  string // a directory's name ends with a slash
	Mode  int64
	From  string // the source file, if any
	Text  string // the contents, if there is no source file
	Link  string // the target of a symbolic link
	Owner int    // user and group id
}

// Content returns the contents of a file.
func (e Entry) Content() ([]byte, error) {
	if e.From != "" {
		return os.ReadFile(e.From)
	}
	return []byte(e.Text), nil
}

// WriteTar writes a reproducible tar archive.
func WriteTar(w io.Writer, date time.Time, entries []Entry) error {
	out := tar.NewWriter(w)
	for _, e := range entries {
		content, err := e.Content()
		if err != nil {
			return err
		}
		header := &tar.Header{Name: e.Name, Mode: e.Mode, Size: int64(len(content)), ModTime: date, Uid: e.Owner, Gid: e.Owner, Typeflag: tar.TypeReg}
		if e.Name[len(e.Name)-1] == '/' {
			header.Typeflag = tar.TypeDir
		} else if e.Link != "" {
			header.Typeflag, header.Linkname, header.Mode = tar.TypeSymlink, e.Link, 0o777
		}
		if err := out.WriteHeader(header); err != nil {
			return err
		}
		if _, err := out.Write(content); err != nil {
			return err
		}
	}
	return out.Close()
}

// Links returns a symbolic link to target in dir for each name.
func Links(dir string, names []string, target string) (entries []Entry) {
	for _, name := range names {
		entries = append(entries, Entry{Name: dir + "/" + name, Link: target})
	}
	return entries
}
