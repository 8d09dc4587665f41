export async function huntMutants(){return true}
