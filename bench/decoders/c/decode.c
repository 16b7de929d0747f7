// Usage: decode LIBRARY FILE SECONDS
//
// decode decompresses the batches in FILE repeatedly with a C library, and prints the CPU seconds of
// one pass. FILE holds a compressed and a decompressed part for each batch, each after its 32-bit
// length. The first pass compares the output with the decompressed part, and is not measured.
// The program declares the functions that it calls, so it needs no headers of the libraries.
#include <dlfcn.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

constexpr size_t CAPACITY = 4 << 20;
constexpr size_t FILE_MAX = 64 << 20;
typedef unsigned char byte;

static void *library, *state;
static byte out[CAPACITY];

[[noreturn]] static void fail(const char *message) {
	fprintf(stderr, "%s\n", message);
	exit(1);
}

static void *symbol(const char *name) {
	void *f = dlsym(library, name);
	if (!f) fail(dlerror());
	return f;
}

// FUNCTION declares a function of the library and looks it up once.
#define FUNCTION(result, name, ...) \
	static result (*name)(__VA_ARGS__); \
	if (!name) name = symbol(#name)

static uint32_t u32(const byte *p) {
	uint32_t v;
	memcpy(&v, p, 4);
	return v;
}

// lz4 decodes the blocks of a frame. Like Kafka, it does not verify the content checksum.
static size_t lz4(const byte *in, size_t) {
	FUNCTION(int, LZ4_decompress_safe, const byte *, byte *, int, int);
	size_t size = 0, block_sum = in[4] & 0x10 ? 4 : 0;
	in += in[4] & 0x08 ? 15 : 7;
	for (uint32_t block; (block = u32(in)) != 0; in += 4 + block + block_sum) {
		if (block >> 31) fail("uncompressed lz4 block");
		size += LZ4_decompress_safe(in + 4, out + size, block, CAPACITY - size);
	}
	return size;
}

static size_t zstd(const byte *in, size_t n) {
	FUNCTION(void *, ZSTD_createDCtx, void);
	FUNCTION(size_t, ZSTD_decompressDCtx, void *, byte *, size_t, const byte *, size_t);
	if (!state) state = ZSTD_createDCtx();
	return ZSTD_decompressDCtx(state, out, CAPACITY, in, n);
}

static size_t snappy(const byte *in, size_t n) {
	FUNCTION(int, snappy_uncompress, const byte *, size_t, byte *, size_t *);
	size_t size = CAPACITY;
	return snappy_uncompress(in, n, out, &size) ? 0 : size;
}

static size_t deflate(const byte *in, size_t n) {
	FUNCTION(void *, libdeflate_alloc_decompressor, void);
	FUNCTION(int, libdeflate_gzip_decompress, void *, const byte *, size_t, byte *, size_t, size_t *);
	if (!state) state = libdeflate_alloc_decompressor();
	size_t size;
	return libdeflate_gzip_decompress(state, in, n, out, CAPACITY, &size) ? 0 : size;
}

// isal decodes the deflate stream after a gzip header of ten bytes, and computes its checksum.
static size_t isal(const byte *in, size_t n) {
	struct inflate_state { // the first fields
		byte *next_out;
		uint32_t avail_out, total_out;
		const byte *next_in;
		uint64_t read_in;
		uint32_t avail_in;
	} *s = state ? state : (state = calloc(1, 1 << 20));
	FUNCTION(void, isal_inflate_init, void *);
	FUNCTION(int, isal_inflate_stateless, void *);
	FUNCTION(uint32_t, crc32_gzip_refl, uint32_t, const byte *, uint64_t);
	isal_inflate_init(s);
	s->next_out = out, s->avail_out = CAPACITY, s->next_in = in + 10, s->avail_in = n - 10;
	if (isal_inflate_stateless(s) || crc32_gzip_refl(0, out, s->total_out) != u32(in + n - 8)) return 0;
	return s->total_out;
}

static size_t zlib(const byte *in, size_t n) {
	static struct z_stream {
		const byte *next_in;
		unsigned avail_in;
		unsigned long total_in;
		byte *next_out;
		unsigned avail_out;
		unsigned long total_out;
		void *rest[8];
	} s;
	enum { GZIP_WINDOW = 31, FINISH = 4, STREAM_END = 1 };
	FUNCTION(int, inflateInit2_, void *, int, const char *, int);
	FUNCTION(int, inflateReset, void *);
	FUNCTION(int, inflate, void *, int);
	if (!state && inflateInit2_(state = &s, GZIP_WINDOW, "1", sizeof s)) fail("cannot initialize zlib");
	inflateReset(&s);
	s.next_in = in, s.avail_in = n, s.next_out = out, s.avail_out = CAPACITY;
	return inflate(&s, FINISH) == STREAM_END ? s.total_out : 0;
}

static const struct decoder {
	const char *name, *file;
	size_t (*decode)(const byte *, size_t);
} decoders[] = {
	{"liblz4", "liblz4.so.1", lz4}, {"libzstd", "libzstd.so.1", zstd}, {"libsnappy", "libsnappy.so.1", snappy},
	{"libdeflate", "libdeflate.so.0", deflate}, {"libisal", "libisal.so.2", isal}, {"zlib", "libz.so.1", zlib}, {},
};

static void pass(const struct decoder *d, const byte *at, const byte *end, bool compare) {
	while (at < end) {
		const byte *want = at + 4 + u32(at);
		size_t size = d->decode(at + 4, u32(at));
		if (size != u32(want) || (compare && memcmp(out, want + 4, size))) fail("the output differs from Moldau's");
		at = want + 4 + size;
	}
}

int main(int argc, char **argv) {
	if (argc != 4) fail("usage: decode LIBRARY FILE SECONDS");
	const struct decoder *d = decoders;
	while (d->name && strcmp(d->name, argv[1])) d++;
	if (!d->name) fail("unknown library");
	if (!(library = dlopen(d->file, RTLD_NOW))) fail(dlerror());
	FILE *f = fopen(argv[2], "rb");
	byte *data = malloc(FILE_MAX);
	if (!f || !data) fail("cannot read the batches");
	const byte *end = data + fread(data, 1, FILE_MAX, f);
	pass(d, data, end, true);
	clock_t began = clock();
	double used = 0;
	int passes = 0;
	do {
		pass(d, data, end, false);
		passes++;
		used = (double)(clock() - began) / CLOCKS_PER_SEC;
	} while (used < atof(argv[3]));
	printf("%.9f\n", used / passes);
	return 0;
}
