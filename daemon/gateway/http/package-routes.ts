// /get/: the program's downloads, for anybody. A request only selects an entry of the index, so it never names a path
// on the disk.
import type { PackageOffer, PackageOffers } from '../../../codec/control/page-api.ts';
import { isMtError, MtError } from '../../../codec/errors.ts';
import { PACKAGE_INDEX_NAME, type PackageIndex } from '../../../codec/http/packages.ts';
import { sendBody } from '../../../codec/http/send-file.ts';
import { formatSize } from '../../../codec/text/size-text.ts';
import type { RouteContext } from './context.ts';
import { checkMethod, type Exchange, pathOf } from './exchange.ts';
import { html, type Markup, page } from './markup.ts';
import { DAMAGED_PACKAGES, NO_PACKAGES, packageOffersFor } from './package-offers.ts';

/** Serves the program's installers at /get/, without authentication. */
export class PackageRoutes {
  readonly #context: RouteContext;
  /** Concurrent requests share one check. */
  #checking: Promise<PackageIndex | null> | null = null;
  #loggedProblem: string | undefined;

  constructor(context: RouteContext) {
    this.#context = context;
    void this.#index(); // logs a fault at the start, and spares the first visitor the hashing
  }

  async serve(exchange: Exchange): Promise<void> {
    const { guard, packages, downloads } = this.#context;
    const { response } = exchange;
    await guard.chargeStranger(exchange);
    if (!checkMethod(exchange, ['GET', 'HEAD'], 'This address only answers GET')) return;
    const name = pathOf(exchange).slice('/get/'.length);
    if (name === '')
      return sendBody(response, 200, 'text/html; charset=utf-8', pageOf(await this.offers(exchange)).text);
    const index = await this.#index();
    if (!index) throw new MtError('NO_SUCH_FILE', 'This server has no downloads', this.#whyNone.for_operator);
    if (name === PACKAGE_INDEX_NAME) return sendBody(response, 200, 'application/json', `${JSON.stringify(index)}\n`);
    const file = index.files.find((offered) => offered.name === name);
    if (!file) throw noSuchDownload();
    try {
      await packages!.use(file, (content) => downloads.sendPackage(exchange, name, content));
    } catch (error) {
      // The file was replaced since the check, and the error names its path.
      throw isMtError(error, 'OVERLOADED', 'CANCELLED') ? error : noSuchDownload();
    }
  }

  async offers({ request }: Exchange): Promise<PackageOffers> {
    const index = await this.#index();
    if (!index) return { version: null, own: null, others: [], problem: this.#whyNone };
    return packageOffersFor(index, request.headers['user-agent'] ?? '', this.#context.url);
  }

  get #whyNone(): typeof NO_PACKAGES | typeof DAMAGED_PACKAGES {
    return this.#context.packages ? DAMAGED_PACKAGES : NO_PACKAGES;
  }

  async #index(): Promise<PackageIndex | null> {
    const { packages, log } = this.#context;
    if (!packages) return null;
    this.#checking ??= packages.check().then(({ index, problem }) => {
      if (problem && problem.message !== this.#loggedProblem)
        log.warn({ why: problem.message }, 'a download of --packages is not offered');
      this.#loggedProblem = problem?.message;
      this.#checking = null;
      return index;
    });
    return await this.#checking;
  }
}

function noSuchDownload(): MtError {
  return new MtError('NO_SUCH_FILE', 'This server has no such download', 'The page /get/ lists the current ones.');
}

function pageOf({ version, own, others, problem }: PackageOffers): Markup {
  const title = 'Get mini-torrent';
  const forOperator = problem?.for_operator
    ? html`<p class="quiet">For that person: ${problem.for_operator}</p>`
    : null;
  const afterwards = html`<p>When the program asks for a code, paste the address of your invitation. If you have an account, <a href="/#/account">log in here</a> and choose “Sync to this computer”. An upgrade needs no code, and keeps your folders.</p>`;
  return page(
    title,
    html`<section class="get"><h1>${title}</h1>
<p class="quiet">It keeps a folder on your computer in sync with your team.${version && ` This is version ${version}.`}</p>
${problem && html`<p>${problem.text}</p>${forOperator}`}${own && markupOf(own, 'button')}
${version ? afterwards : html`<p><a href="/">Use your team’s files in the browser</a></p>`}
${others.length > 0 && html`<h2>${own ? 'Other downloads' : 'Downloads'}</h2>`}${others.map((offer) => markupOf(offer, ''))}</section>`,
  );
}

function markupOf(offer: PackageOffer, linkClass: string): Markup {
  const instructions = html`<p class="quiet">${offer.instructions}</p>`;
  return 'command' in offer
    ? html`<div><b>${offer.title}</b>${instructions}<code>${offer.command}</code></div>`
    : html`<div><a class="${linkClass}" href="${offer.url}">Download for ${offer.title} (${formatSize(offer.size)})</a>${instructions}</div>`;
}
