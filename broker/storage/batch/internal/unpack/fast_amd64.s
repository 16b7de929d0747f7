//go:build !purego

#include "go_asm.h"
#include "textflag.h"
#include "copy_amd64.h"

// All loops use these registers:
//
//	SI   the next input byte       R10  the limit of SI
//	DI   the next output byte      R11  the limit of DI
//	R12  the start of the output
//
// A limit is the end of its buffer minus the most that one element can access without another check.
// Limits are compared as signed numbers, because the limit of an empty buffer may be negative. A loop
// advances only after all checks of an element, so that the careful step can repeat that element.

// func lz4Fast(dst, src []byte, d, s int) (nextD, nextS int)
TEXT ·lz4Fast(SB), NOSPLIT, $0-80
	MOVQ dst_base+0(FP), R12
	MOVQ dst_len+8(FP), R11
	LEAQ -COPY_SLACK(R12)(R11*1), R11
	MOVQ d+48(FP), DI
	ADDQ R12, DI
	MOVQ src_base+24(FP), SI
	MOVQ src_len+32(FP), R10
	LEAQ -32(SI)(R10*1), R10
	ADDQ s+56(FP), SI

	PCALIGN $32
loop:
	CMPQ    SI, R10
	JGE     done
	CMPQ    DI, R11
	JGE     done
	MOVBLZX (SI), CX  // the token
	MOVL    CX, DX
	SHRL    $4, DX    // the number of literals
	CMPL    DX, $15
	JEQ     long
	MOVOU   1(SI), X0
	MOVOU   X0, (DI)
	LEAQ    1(SI)(DX*1), R9
	LEAQ    (DI)(DX*1), R8

match:
	// R9 points to the offset, and R8 to the end of the literals. A second byte of the length is
	// added without a branch.
	ANDL    $15, CX
	LEAL    1(CX), R13
	SHRL    $4, R13
	MOVWLZX (R9), BX
	MOVBLZX 2(R9), DX
	IMULL   R13, DX
	CMPL    DX, $255
	JEQ     done
	LEAL    const_lz4MatchMin(CX)(DX*1), CX
	LEAQ    (R8)(CX*1), DX
	CMPQ    DX, R11
	JGE     done
	TESTL   BX, BX
	JEQ     done
	MOVQ    R8, AX
	SUBQ    BX, AX
	CMPQ    AX, R12
	JLT     done
	LEAQ    2(R9)(R13*1), SI
	COPY

long:
	MOVBLZX 1(SI), DX
	CMPL    DX, $255
	JEQ     done
	ADDL    $15, DX
	LEAQ    2(SI)(DX*1), R9
	LEAQ    (DI)(DX*1), R8
	CMPQ    R9, R10
	JGE     done
	CMPQ    R8, R11
	JGE     done
	XORL    AX, AX

literals:
	MOVOU 2(SI)(AX*1), X0
	MOVOU 18(SI)(AX*1), X1
	MOVOU X0, (DI)(AX*1)
	MOVOU X1, 16(DI)(AX*1)
	ADDL  $32, AX
	CMPL  AX, DX
	JB    literals
	JMP   match

done:
	SUBQ R12, DI
	MOVQ DI, nextD+64(FP)
	SUBQ src_base+24(FP), SI
	MOVQ SI, nextS+72(FP)
	RET

// func snappyFast(dst, src []byte, d, s int) (nextD, nextS int)
//
// The type of an element is unpredictable, so the loop does not branch on it. It treats a literal as
// a copy from the input.
TEXT ·snappyFast(SB), NOSPLIT, $0-80
	MOVQ dst_base+0(FP), R12
	MOVQ dst_len+8(FP), R11
	LEAQ -(64+COPY_SLACK)(R12)(R11*1), R11
	MOVQ d+48(FP), DI
	ADDQ R12, DI
	MOVQ src_base+24(FP), SI
	MOVQ src_len+32(FP), R10
	LEAQ -(64+COPY_SLACK)(SI)(R10*1), R10
	ADDQ s+56(FP), SI
	MOVL $16, R14

	PCALIGN $32
loop:
	CMPQ    SI, R10
	JGE     done
	CMPQ    DI, R11
	JGE     done
	MOVBLZX (SI), AX  // the tag
	MOVL    AX, CX
	SHRL    $2, CX
	MOVL    AX, DX
	ANDL    $3, DX    // the type
	LEAQ    2(SI)(CX*1), R13
	LEAQ    1(SI)(DX*1), R9
	CMOVQEQ R13, R9   // the next element

	// Stop at a copy with a 4-byte offset, and at a literal with a separate length.
	CMPL DX, $const_snappyCopy4
	JEQ  done
	LEAQ (2+const_snappyLiteralMax)(SI), R13
	CMPQ R9, R13
	JGE  done

	// Select the length in CX and the offset in BX.
	MOVWLZX 1(SI), BX
	MOVBLZX BX, R8
	ANDL    $0xe0, AX
	LEAL    (R8)(AX*8), R8
	MOVL    CX, R13
	ANDL    $7, R13
	ADDL    $4, R13
	INCL    CX
	CMPL    DX, $const_snappyCopy1
	CMOVLEQ R8, BX
	CMOVLEQ R13, CX
	CMOVLCS R14, BX   // a literal

	TESTL   BX, BX
	JEQ     done
	MOVQ    DI, AX
	SUBQ    BX, AX
	CMPQ    AX, R12
	JLT     done
	INCQ    SI
	TESTL   DX, DX
	CMOVQEQ SI, AX
	MOVQ    R9, SI
	MOVQ    DI, R8
	COPY

done:
	SUBQ R12, DI
	MOVQ DI, nextD+64(FP)
	SUBQ src_base+24(FP), SI
	MOVQ SI, nextS+72(FP)
	RET

// REFILL adds whole bytes to the bit buffer R13 until it has at least 56 bits. R14 is the number of
// bits. REFILL reads 8 bytes, and changes AX.
#define REFILL \
	SHLXQ R14, (SI), AX; \
	ORQ   AX, R13;       \
	MOVL  R14, AX;       \
	XORL  $63, AX;       \
	SHRL  $3, AX;        \
	ADDQ  AX, SI;        \
	ORL   $56, R14

// LOOKUP loads the main entry for the bit buffer into DX. R9 points to the tables.
#define LOOKUP \
	MOVL R13, DX;                 \
	ANDL tables_mainMask(R9), DX; \
	MOVL tables_main(R9)(DX*4), DX

// func inflateBMI2(t *tables, dst, src []byte, d, s int) (nextD, nextS int)
//
// One iteration uses at most 35 bits, so the next entry can be loaded before the next refill.
TEXT ·inflateBMI2(SB), NOSPLIT, $8-88
	MOVQ t+0(FP), R9
	MOVQ dst_base+8(FP), R12
	MOVQ dst_len+16(FP), R11
	LEAQ -(2+const_entryLengthMax+COPY_SLACK)(R12)(R11*1), R11
	MOVQ d+56(FP), DI
	MOVQ DI, nextD+72(FP)
	ADDQ R12, DI
	MOVQ src_base+32(FP), SI
	MOVQ src_len+40(FP), R10
	LEAQ -8(SI)(R10*1), R10
	MOVQ s+64(FP), CX
	MOVQ CX, nextS+80(FP)
	MOVQ CX, AX
	SHRQ $3, AX
	ADDQ AX, SI
	CMPQ SI, R10
	JGT  return
	XORL R13, R13
	XORL R14, R14
	REFILL
	ANDL  $7, CX
	SHRXQ CX, R13, R13
	SUBL  CX, R14
	LOOKUP

	PCALIGN $32
loop:
	CMPQ SI, R10
	JGT  done
	CMPQ DI, R11
	JGE  done
	REFILL
	MOVBLZX DX, R8
	SHRL    $6, R8        // the number of literals
	CMPL    R8, $3
	JEQ     done
	RORXL   $8, DX, AX
	MOVW    AX, (DI)
	ADDQ    DI, R8
	MOVL    DX, CX
	SHRL    $24, CX       // the match length
	JNE     match
	SHRXQ   DX, R13, R13
	SUBL    DX, R14
	ANDL    $63, R14
	MOVQ    R8, DI
	LOOKUP
	JMP     loop

match:
	SHRXQ DX, R13, BP
	MOVL  BP, AX
	ANDL  $((1<<const_distanceBits)-1), AX
	MOVL  tables_distance(R9)(AX*4), R15
	BZHIQ R15, BP, BX
	RORXL $8, R15, AX
	SHRXQ AX, BX, BX
	MOVL  R15, AX
	SHRL  $16, AX
	JEQ   done
	ADDL  AX, BX          // the distance
	MOVQ  R8, AX
	SUBQ  BX, AX
	CMPQ  AX, R12
	JLT   done
	SHRXQ R15, BP, R13
	SUBL  DX, R14
	SUBL  R15, R14
	ANDL  $63, R14
	LOOKUP
	COPY

done:
	SUBQ R12, DI
	MOVQ DI, nextD+72(FP)
	SUBQ src_base+32(FP), SI
	SHLQ $3, SI
	SUBQ R14, SI
	MOVQ SI, nextS+80(FP)

return:
	RET
