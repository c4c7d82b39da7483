// Checks the nodes' metadata images: equal offsets have equal images, only committed records are applied, and
// no node goes back. Computing a digest is proportional to the size of the image, so only some offsets are
// compared, the same ones on every node.

import { type ImageView } from '../nodes/simulated-node.ts';
import { type ReportViolation } from './violations.ts';

export interface ImageChecksOptions {
  readonly report: ReportViolation;
  /** Exclusive end of the committed log. */
  readonly committedOffset: () => number;
  /** Compares one in this many offsets. Default: 64. */
  readonly compareOneIn?: number;
}

export interface ImageWatch {
  /** The node replayed records into a new image. */
  changed(image: ImageView): void;
  /** The next image comes from a snapshot. */
  replaced(): void;
}

export class ImageChecks {
  readonly #options: ImageChecksOptions;
  readonly #compareOneIn: number;
  readonly #digests = new Map<number, { readonly digest: string; readonly node: string }>();
  /** The highest offset of any image so far. Only newer images need their invariants checked. */
  #newestOffset = -1;

  constructor(options: ImageChecksOptions) {
    this.#options = options;
    this.#compareOneIn = options.compareOneIn ?? 64;
  }

  /** Returns the checks for one incarnation. */
  watch(node: string): ImageWatch {
    let previous: ImageView | undefined;
    let last = -1;
    return {
      changed: (image) => {
        const { report, committedOffset } = this.#options;
        if (image.offset < last) {
          report(
            'state-machine-safety',
            `${node} replaced its image at ${last} by an older one at ${image.offset}`,
          );
        }
        last = image.offset;
        if (image.offset >= committedOffset()) {
          report(
            'state-machine-safety',
            `${node} applied offset ${image.offset}, but the commit offset is ${committedOffset()}`,
          );
        }
        if (isChosen(image.offset, this.#compareOneIn)) this.compare(node, image);
        this.#checkRules(node, image, previous);
        previous = image;
      },
      replaced: () => {
        previous = undefined;
      },
    };
  }

  compare(node: string, image: ImageView): void {
    const digest = image.digest();
    const known = this.#digests.get(image.offset);
    if (known === undefined) this.#digests.set(image.offset, { digest, node });
    else if (known.digest !== digest) {
      this.#options.report(
        'image-equality',
        `the images at offset ${image.offset} differ: ${known.node} has ${known.digest}, ${node} has ${digest}`,
      );
    }
  }

  #checkRules(node: string, image: ImageView, previous: ImageView | undefined): void {
    if (image.offset <= this.#newestOffset) return;
    this.#newestOffset = image.offset;
    const problems = image.problems(previous);
    if (problems.length > 0) {
      this.#options.report(
        'controller-invariants',
        `${node} at offset ${image.offset}: ${problems.join('; ')}`,
      );
    }
  }
}

function isChosen(offset: number, oneIn: number): boolean {
  const mixed = Math.imul(offset + 1, 0x9e3779b1);
  return (mixed >>> 8) % oneIn === 0;
}
