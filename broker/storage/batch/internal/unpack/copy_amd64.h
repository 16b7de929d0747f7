// COPY copies CX bytes from AX to R8, sets DI to their end, and jumps to the label loop. BX is the
// distance from AX to R8, or at least 16 if the ranges are in different buffers. BX must not be 0.
// COPY reads and writes less than COPY_SLACK bytes beyond the ranges. It changes AX, BX, R8 and X0.
//
// A distance below 16 repeats a short pattern. Each copy of the pattern doubles the distance.
#define COPY_SLACK 48
#define COPY \
	LEAQ  (R8)(CX*1), DI; \
	CMPQ  BX, $16;        \
	JB    pattern;        \
vectors:                  \
	MOVOU (AX), X0;       \
	MOVOU X0, (R8);       \
	MOVOU 16(AX), X0;     \
	MOVOU X0, 16(R8);     \
	MOVOU 32(AX), X0;     \
	MOVOU X0, 32(R8);     \
	ADDQ  $48, R8;        \
	CMPQ  R8, DI;         \
	JAE   loop;           \
	ADDQ  $48, AX;        \
	JMP   vectors;        \
pattern:                  \
	MOVOU (AX), X0;       \
	MOVOU X0, (R8);       \
	ADDQ  BX, R8;         \
	CMPQ  R8, DI;         \
	JAE   loop;           \
	ADDQ  BX, BX;         \
	CMPQ  BX, $16;        \
	JB    pattern;        \
	JMP   vectors
