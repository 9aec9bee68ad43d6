package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"seatgrid"
)

// A store keeps one file per order. It takes the place of your database.
type store struct {
	dir    string
	mu     sync.Mutex
	orders map[string]order
	locks  sync.Map
}

func openStore(dir string) (*store, error) {
	s := &store{dir: dir, orders: map[string]order{}}
	files, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	for _, file := range files {
		if filepath.Ext(file.Name()) != ".json" {
			continue
		}
		content, err := os.ReadFile(filepath.Join(dir, file.Name()))
		if err != nil {
			return nil, err
		}
		var o order
		if err := json.Unmarshal(content, &o); err != nil {
			return nil, fmt.Errorf("%s: %w", file.Name(), err)
		}
		s.remember(o)
	}
	return s, nil
}

// lock serialises the changes of one order, like a row lock.
func (s *store) lock(id string) (unlock func()) {
	entry, _ := s.locks.LoadOrStore(id, new(sync.Mutex))
	mu := entry.(*sync.Mutex)
	mu.Lock()
	return mu.Unlock
}

func (s *store) get(id string) (order, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	o, ok := s.orders[id]
	return o, ok
}

func (s *store) all() []order {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.orders))
}

func (s *store) put(o order) error {
	if err := writeJSON(s.dir, o.ID, o); err != nil {
		return err
	}
	s.remember(o)
	return nil
}

func (s *store) remember(o order) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.orders[o.ID] = o
}

// writeJSON replaces the file for key atomically and durably.
func writeJSON(dir, key string, value any) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	// The key comes from a request, so it is not used as a file name.
	path := filepath.Join(dir, seatgrid.FormatID(seatgrid.DeriveID(key)))
	file, err := os.Create(path + ".tmp")
	if err != nil {
		return err
	}
	if err := errors.Join(json.NewEncoder(file).Encode(value), file.Sync(), file.Close()); err != nil {
		return err
	}
	if err := os.Rename(file.Name(), path+".json"); err != nil {
		return err
	}
	parent, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(parent.Sync(), parent.Close())
}
