// Adapts the metadata image of a production node for the checkers.

import {
  type ImageDigester,
  checkImageInvariants,
  type MetadataImage,
  type TopicImage,
} from '@tidemark/controller';
import { type ImageView, type TopicView } from './simulated-node.ts';

/** The topic config that stores a topic's value, because it accepts any number. */
export const VALUE_CONFIG = 'retention.ms';

export class ProductionImageView implements ImageView {
  readonly image: MetadataImage;
  readonly #digester: ImageDigester;

  constructor(image: MetadataImage, digester: ImageDigester) {
    this.image = image;
    this.#digester = digester;
  }

  get offset(): number {
    return this.image.offset;
  }

  topic(name: string): TopicView | undefined {
    const topic = this.image.topicByName(name);
    return topic && { id: topic.id, value: valueOf(topic) };
  }

  *topicNames(): Iterable<string> {
    for (const { name } of this.image.topics()) yield name;
  }

  digest(): string {
    return this.#digester.digest(this.image);
  }

  problems(previous: ImageView | undefined): readonly string[] {
    return previous instanceof ProductionImageView ? checkImageInvariants(this.image, previous.image) : [];
  }
}

export function metadataOf(view: ImageView): MetadataImage {
  if (view instanceof ProductionImageView) return view.image;
  throw new TypeError('this check needs production nodes');
}

const valueOf = ({ configs }: TopicImage): string | undefined => configs.get(VALUE_CONFIG);
