package datadir

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
)

const damagedSuffix = ".damaged"

// SetAside renames a damaged file to NAME.damaged, so that it can be examined. An earlier file of that name gets a number.
func (d *Dir) SetAside(name string, why error) {
	aside := name + damagedSuffix
	d.log.Error().Err(why).Str("kept_as", filepath.Join(d.path, aside)).Msg("damaged file set aside: " + name)
	var err error
	if d.Exists(aside) {
		err = d.renameDamaged(aside, d.freeDamagedName(name))
	}
	if err == nil {
		err = d.renameDamaged(name, aside)
	}
	if err != nil {
		d.log.Error().Err(err).Msg("could not set the damaged file aside")
	}
}

func (d *Dir) freeDamagedName(name string) string {
	for n := 1; ; n++ {
		if numbered := name + "." + strconv.Itoa(n) + damagedSuffix; !d.Exists(numbered) {
			return numbered
		}
	}
}

func (d *Dir) renameDamaged(from, to string) error {
	err := d.Rename(from, to)
	if err == nil {
		d.damaged.Store(to, nil)
	}
	return err
}

// Damaged returns the sorted names of the files that were set aside, in this run or earlier, and still exist.
func (d *Dir) Damaged() (names []string) {
	for key := range d.damaged.Range {
		if name, _ := key.(string); d.Exists(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// findDamaged records the files that earlier runs have set aside.
func (d *Dir) findDamaged() {
	for _, pattern := range []string{"*" + damagedSuffix, "*/*" + damagedSuffix} {
		names, _ := fs.Glob(os.DirFS(d.path), pattern) // the patterns are valid
		for _, name := range names {
			d.damaged.Store(name, nil)
		}
	}
}
