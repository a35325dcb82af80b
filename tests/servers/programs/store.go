// The store of orders in Go.
package main

import (
	"errors"
	"io"
	"log"
	"net/http"
	"os"
	"runtime"
	"strconv"
)

func save(name string, order io.Reader) error {
	file, err := os.CreateTemp(".", "new-")
	if err != nil {
		return err
	}
	defer file.Close()
	if _, err := io.Copy(file, order); err != nil {
		return err
	}
	if err := errors.Join(file.Sync(), os.Rename(file.Name(), name)); err != nil {
		return err
	}
	folder, err := os.Open(".")
	if err != nil {
		return err
	}
	defer folder.Close()
	return folder.Sync()
}

func main() {
	http.HandleFunc("PUT /{name}", func(w http.ResponseWriter, r *http.Request) {
		if err := save(r.PathValue("name"), r.Body); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
		// A collection stops all goroutines.
		runtime.GC()
	})
	http.HandleFunc("GET /{name}", func(w http.ResponseWriter, r *http.Request) {
		order, err := os.ReadFile(r.PathValue("name"))
		if err != nil {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Length", strconv.Itoa(len(order)))
		w.Write(order)
	})
	log.Fatal(http.ListenAndServe(":8080", nil))
}
